// Starts the page. It runs last.

const theme = addressPart("theme", name => name == "dark" || name == "light");
setTheme(theme ?? (matchMedia("(prefers-color-scheme:dark)").matches ? "dark" : "light"));
drawPlayButton();
requestAnimationFrame(playFrame);

new ResizeObserver(() => {
  if (!story) return;
  layout();
  drawOverview();
  draw();
}).observe($("#stage"));

const fetchSetup = () => sendRequest("stories").then(answer => answer.json());
(shared ? Promise.resolve(shared.setup) : fetchSetup()).then(found => {
  setup = found;
  if (setup.lesson) {
    document.body.classList.add("taught");
    followLesson();
  }
  openAddress();
});

// The browser does not load a page again when the user edits only the end of its address.
addEventListener("hashchange", ({ newURL }) => {
  // `updateAddress` must not overwrite the edit, and may have done so already.
  isAddressEdited = true;
  history.replaceState(null, "", newURL);
  location.reload();
});

// The address can name a story, a rule to leave out, a moment, and in the laboratory a lesson.
function openAddress() {
  const listed = id => setup.stories.find(one => one.id == id);
  const id = addressPart("story", listed);
  const isRule = part => Object.values(setup.rules).some(({ parts }) => parts.some(one => one.id == part));
  const own = id ? "" : setup.without;
  const canBreak = rule => !rule || rule == own || (listed(id ?? setup.open)?.simulated && isRule(rule));
  // A saved film plays as it was saved; older ones wrote their rule into the address.
  const without = shared ? "" : addressPart("without", canBreak);
  const at = addressPart("at", time => /^\d{1,16}(\.\d+)?$/.test(time)) ?? setup.at;
  const play = addressPart("play", value => value == "0" || value == "1");
  openStory(id ?? setup.open, without ?? own, at == null ? 0 : { t: +at }, !prefersStill && play != "0" && at == null);
  const number = addressPart("lesson", value => /^\d+$/.test(value) && laboratory?.lessons[value - 1]);
  if (number) takeLesson(+number).catch(showError);
}
