// Handles clicks and keys.

// What a click on an element does, by the name of its data: `data-tab` and so on. The first name that fits counts.
const CLICK_ACTIONS = {
  tab: ({ tab }) => chooseTab(tabs[tab]),
  story: ({ story: id }) => {
    $("#stories").close();
    openStory(id);
  },
  reply: ({ reply }) => sendReply(reply),
  answer: ({ answer }) => answerQuestion(+answer),
  entry: ({ entry }) => openEntry(...entry.split(/ (?=\d+$)/)), // a name may have spaces
  do: (data, { ariaDisabled }) => {
    if (ariaDisabled != "true") carryOut(JSON.parse(data.do));
  },
  n: ({ n }) => chooseNode(n),
  link: ({ link }) => {
    const [one, other] = link.split(" ");
    chooseLinks(one, [other]);
  },
  without: ({ without }) => openStory(story.id, without, without ? 0 : undefined, true),
  film: ({ film }) => openStory(...film.split(" "), 0, true),
  rule: ({ rule }) => openRule(rule),
  go: ({ go }) => leaveCard(go),
  at: ({ at }) => {
    stopPlaying();
    seek(+at);
  },
};

const isClickable = name => (name == "n" ? story?.live : name != "link" || setup.controls);

document.addEventListener("click", ({ target }) => {
  for (const [name, action] of Object.entries(CLICK_ACTIONS)) {
    const element = isClickable(name) && target.closest(`[data-${name}]`);
    if (element) return action(element.dataset, element);
  }
  const symbol = target.closest(".msg");
  if (symbol) openMessage(symbol.message);
});

function chooseTab(tab) {
  if (tab.live && tab != story) openStory(tab.id);
  else showStory(tab);
}

// Closes a card, and goes on as its button says.
function leaveCard(way) {
  const returns = isHeldByCard;
  closeCards();
  if (way == "wrong") return seek(story.differs.position + 40);
  if (way == "again") playScene(story);
  else if (returns) return goLive();
  else if (!story.live) playing = way == "on";
  drawPlayButton();
  draw();
}

document.addEventListener("keydown", event => {
  const { target } = event;
  const isTyping = /SELECT|INPUT/.test(target.tagName) && target.type != "range";
  if (event.ctrlKey || event.metaKey || event.altKey || $("dialog[open]") || isTyping || !story) return;
  if (pressKey(event.key.toLowerCase(), event)) event.preventDefault();
});

// Returns whether the key has a meaning.
function pressKey(key, { target, shiftKey }) {
  const isDigit = key >= "1" && key <= "9";
  const seekNext = shiftKey ? seekChapter : seekEvent;
  if (key == " " || key == "enter") return pressFocused(key, target);
  if (key == "escape" && $("#card .shut")) closeCardByKey();
  else if (key == "arrowright") seekNext(true);
  else if (key == "arrowleft") seekNext(false);
  else if (isDigit && openQuestion) answerQuestion(key - 1);
  else if (isDigit && $(`#card .a[data-reply="${key}"]`)) sendReply(key);
  else if (story.live && pressNodeKey(key)) return true;
  else if (key == "t") $("#theme").click();
  else if (key == "?") $("#keys").showModal();
  else return false;
  return true;
}

// Space and Enter press what has the focus. Buttons do that by themselves.
function pressFocused(key, target) {
  if (target.tagName == "BUTTON" || target.tagName == "A") return false;
  const leadButton = $("#card .lead");
  if (target.dataset?.entry) target.click();
  else if (story.live && target.dataset?.n) chooseNode(target.dataset.n);
  else if (key == "enter" && leadButton) leadButton.click();
  else if (key == " ") togglePlaying();
  else return false;
  return true;
}

function closeCardByKey() {
  $("#card .shut").click();
  const focused = focusBeforeCard?.isConnected ? focusBeforeCard : $("#list .line");
  focused?.focus();
}

function setTheme(name) {
  document.documentElement.dataset.theme = name;
  if (!story) return;
  noteAddress();
  drawOverview();
  draw();
}

$("#play").onclick = togglePlaying;
$("#prev").onclick = () => seekEvent(false);
$("#next").onclick = () => seekEvent(true);
$("#back").onclick = () => seekChapter(false);
$("#fwd").onclick = () => seekChapter(true);
$("#live").onclick = goLive;
$("#theme").onclick = () => setTheme(document.documentElement.dataset.theme == "dark" ? "light" : "dark");
$("#help").onclick = () => $("#keys").showModal();
$("#all").onclick = () => {
  listStories();
  $("#stories").showModal();
};
$(".scrub input").oninput = ({ target }) => {
  stopPlaying();
  seek(story.start + (target.value / 1000) * (story.length - story.start));
};

$("#stories input").oninput = listStories;
$("#stories input").onkeydown = event => {
  if (event.key != "Enter") return;
  event.preventDefault();
  $("#shelf button")?.click();
};
$("#file").onchange = ({ target }) => {
  $("#stories").close();
  if (target.files[0]) openFile(target.files[0]);
  target.value = "";
};
for (const dialog of document.querySelectorAll("dialog")) $(".go", dialog).onclick = () => dialog.close();

document.ondragover = event => event.preventDefault();
document.ondrop = event => {
  event.preventDefault();
  const [file] = event.dataTransfer.files;
  if (file) openFile(file);
};

// Where the pointer has taken the tape, and the position at that moment.
let tapeDrag = null;
$("#tape").onpointerdown = event => {
  tapeDrag = { x: event.clientX, position: now };
  stopPlaying();
  event.target.setPointerCapture(event.pointerId);
};
$("#tape").onpointermove = event => {
  if (tapeDrag) seek(tapeDrag.position + (tapeDrag.x - event.clientX) / zoom / TAPE_SCALE);
};
$("#tape").onpointerup = event => {
  const isClick = tapeDrag && Math.abs(event.clientX - tapeDrag.x) < 3;
  tapeDrag = null;
  if (!isClick) return;
  const x = (event.clientX - event.target.getBoundingClientRect().left) / zoom;
  seek(now + (x - drawn.tapeHead) / TAPE_SCALE);
};
