// Plays the film, and goes to other moments of it.

const FRAME_MS_MAX = 200; // after a pause of the browser, the film goes on where it was
const ADDRESS_DELAY_MS = 300;
const PLAY_SIGN = "M8 4.8v14.4l11.5-7.2z";
const STOP_SIGN = "M7 5h3.6v14H7zM13.4 5H17v14h-3.6z";

function drawPlayButton() {
  noteAddress();
  $("#sign").setAttribute("d", playing ? STOP_SIGN : PLAY_SIGN);
  $("#play").setAttribute("aria-label", playing ? "Stop" : "Play");
}

let addressTimer;
let isAddressEdited = false;
function noteAddress() {
  if (story) $("#share").href = `share?${storyQuery(story.id, story.without)}&at=${shownMoment() ?? ""}`;
  clearTimeout(addressTimer);
  addressTimer = setTimeout(updateAddress, ADDRESS_DELAY_MS);
}

// The time at which another page shows the same. None if it is to play from the beginning, or to show the present.
const shownMoment = () => (!playing || (story.live && !atPresent) ? Math.floor(story.timeAt(now)) : null);

// The address leads to what the page shows.
async function updateAddress() {
  if (!story || (setup.lesson && !laboratory)) return;
  const { id } = story;
  const without = story.without.join();
  const shown = {
    story: id == setup.open ? null : id,
    without: shared || without == (id == setup.open ? setup.without : "") ? null : without,
    at: shownMoment(),
    theme: theme && document.documentElement.dataset.theme,
    ...(laboratory && (await laboratoryAddress())),
  };
  const parts = new URLSearchParams(Object.entries(shown).filter(([, value]) => value != null));
  if (!isAddressEdited) history.replaceState(null, "", parts.size ? `#${parts}` : location.pathname + location.search);
}

let lastFrame = 0;
function playFrame(time) {
  requestAnimationFrame(playFrame); // first, so that the film goes on after an error
  const elapsed = Math.min(FRAME_MS_MAX, time - lastFrame);
  lastFrame = time;
  if (!story) return;
  if (story.live) story.silentMs += elapsed;
  if (!playing) return;
  if (atPresent) now = livePosition(elapsed);
  else playRecording(elapsed);
  draw();
}

// Plays up to the next question, to the end of the scene, or to the end of the film.
function playRecording(elapsed) {
  const end = lesson?.until ?? story.length;
  const next = Math.min(end, story.length, now + elapsed * $(".speed").value);
  const isReached = ({ isAnswered, position }) => !isAnswered && now <= position && next > position;
  const question = story.questions.find(isReached);
  if (question) {
    now = question.position;
    openQuestion = { question, state: "open" };
    stopPlaying();
  } else {
    now = next;
  }
  if (now >= story.length && story.live) {
    atPresent = true;
    noteAddress();
  } else if (lesson && now >= end) stopPlaying();
  else if (now >= story.length) endFilm();
}

// Explains the rule that the story is about.
function endFilm() {
  stopPlaying();
  const rule = story.without[0]?.split("-")[0] ?? story.about?.find(id => setup.rules[id]);
  if (rule) openRule(rule);
}

function stopPlaying() {
  playing = false;
  drawPlayButton();
}

function closeCards() {
  openCard = null;
  openQuestion = null;
  isHeldByCard = false;
}

function seek(position) {
  if (!story) return;
  notice = "";
  atPresent = false;
  now = Math.max(story.start, Math.min(story.length, position));
  closeCards();
  markAnsweredQuestions();
  noteAddress();
  draw();
}

// Goes to the next of these positions, or to the last one before `now`.
function seekNeighbour(positions, isForward) {
  stopPlaying();
  const next = () => positions.find(position => position > now) ?? story.length;
  const previous = () => positions.findLast(position => position < now) ?? 0;
  seek(isForward ? next() : previous());
}

function seekEvent(isForward) {
  const isAtEnd = isForward && story.live && !story.steps.some(position => position > now);
  if (laboratory && isAtEnd) return stepToNextEvent();
  seekNeighbour(story.steps, isForward);
}

function seekChapter(isForward) {
  const wasPlaying = playing;
  // Shortly after the beginning of a chapter, the user means the one before it.
  seekNeighbour(isForward ? story.chapters : story.chapters.filter(position => position < now - 400), isForward);
  playing = wasPlaying;
  drawPlayButton();
}

function togglePlaying() {
  if (!story) return;
  notice = "";
  atPresent = false;
  if (now >= story.length && !story.live) seek(0);
  playing = !playing;
  if (openQuestion) openQuestion.question.isAnswered = true;
  closeCards();
  drawPlayButton();
  draw();
}

function answerQuestion(number) {
  if (openQuestion?.state != "open" || number >= openQuestion.question.answers.length) return;
  openQuestion.state = number;
  openQuestion.question.isAnswered = true;
  draw();
  drawOverview();
  $("#card .go")?.scrollIntoView({ block: "nearest" });
}
