// Sends the requests of the page: to the server of `raftctl view`, or in the laboratory to `laboratory.js`.

const laboratory = $("#laboratory") && JSON.parse($("#laboratory").textContent);

const sendRequest = (address, options) =>
  laboratory ? answerRequest(address, options) : fetch(address, options).catch(() => null);

const openStream = address => (laboratory ? new LaboratoryStream(address) : new EventSource(address));
