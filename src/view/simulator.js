// Connects the laboratory with its simulator: a WebAssembly module in a saved page, or a process of raftctl in a served
// one. Each is a function that takes a request as text and returns the answer. Both answer in order.

const STATUS_GONE = 410;
const STATUS_TOO_LARGE = 413;

// Thrown when the simulator has lost its nodes.
class SimulatorEnded extends Error {}

const newSimulator = () => ({ started: laboratory.module ? loadModule() : startProcess(), hasAnswered: false });
let simulator = newSimulator();

// Asks the simulator, and returns its answer as text.
async function askSimulator(question) {
  const asked = simulator;
  const ask = await asked.started;
  try {
    const answer = await ask(JSON.stringify(question));
    asked.hasAnswered = true;
    return answer;
  } catch (error) {
    // One that has never answered would be replaced again and again.
    if (error instanceof SimulatorEnded && asked == simulator && asked.hasAnswered) {
      simulator = newSimulator();
      beginAgain(beginCluster(NODES)).then(() => notify(`${error.message} New nodes have started.`), showError);
    }
    throw error;
  }
}

async function loadModule() {
  const packed = Uint8Array.from(atob(laboratory.module), letter => letter.charCodeAt(0));
  const unpacked = new Blob([packed]).stream().pipeThrough(new DecompressionStream("gzip"));
  const { instance } = await WebAssembly.instantiate(await new Response(unpacked).arrayBuffer());
  return request => callModule(instance.exports, request);
}

function callModule({ memory, room, answer, address }, request) {
  const bytes = new TextEncoder().encode(request);
  const place = room(bytes.length); // this may replace the buffer of the memory
  new Uint8Array(memory.buffer, place, bytes.length).set(bytes);
  let length;
  try {
    length = answer();
  } catch (cause) {
    throw new SimulatorEnded("These nodes have contradicted themselves and ended.", { cause });
  }
  const text = new TextDecoder().decode(new Uint8Array(memory.buffer, address(), Math.abs(length)));
  if (length < 0) throw new Error(text);
  return text;
}

async function startProcess() {
  const id = await postToServer("start-simulator");
  // If this request is lost, the server ends the process when it needs the room.
  addEventListener("pagehide", () => postToServer(`end-simulator?id=${id}`, { keepalive: true }).catch(showError));
  const inTurn = newTurns();
  return body => inTurn(() => postToServer(`simulate?id=${id}`, { body }));
}

async function postToServer(address, options) {
  const headers = { "Content-Type": "application/octet-stream" };
  let answer;
  let text;
  try {
    answer = await fetch(address, { method: "POST", headers, ...options });
    text = await answer.text();
  } catch (cause) {
    throw new Error(NO_SERVER, { cause });
  }
  if (answer.ok) return text;
  if (answer.status == STATUS_GONE) throw new SimulatorEnded(text);
  if (answer.status == STATUS_TOO_LARGE) throw new Error("This story is too large for the laboratory.");
  // A new raftctl on the same port has another secret, and refuses without a text.
  throw new Error(text || NO_SERVER);
}

// Returns a function that runs each task after the one before it has ended.
function newTurns() {
  let last = Promise.resolve();
  return task => (last = last.then(task, task));
}
