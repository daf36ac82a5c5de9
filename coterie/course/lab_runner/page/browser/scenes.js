// Some labs have more stories than one: the reader chooses. A scene waits in a template until then,
// and is kept as he left it. The slider does not change it.
const sceneButtons = [...document.querySelectorAll(".scenes button")];
const firstScene = sceneButtons.find((button) => button.ariaPressed === "true")?.dataset.scene;
const sceneParts = sceneButtons.length > 0 ? ["timed", "story"] : [];
const scenes = new Map(firstScene ? [[firstScene, sceneParts.map((name) => [...places.get(name).childNodes])]] : []);
let shownScene = firstScene;

function partsOfScene(name) {
  if (!scenes.has(name)) {
    const { content } = document.querySelector(`template[data-scene="${CSS.escape(name)}"]`);
    scenes.set(name, [...document.importNode(content, true).children].map((part) => [...part.childNodes]));
  }
  return scenes.get(name);
}

function showScene(name) {
  if (name === shownScene) return;
  partsOfScene(name).forEach((nodes, i) => places.get(sceneParts[i]).replaceChildren(...nodes));
  shownScene = name;
  for (const button of sceneButtons) button.ariaPressed = String(button.dataset.scene === name);
  remember("scene", name === firstScene ? null : name);
  startStory();
}

function followScenes() {
  for (const button of sceneButtons) {
    button.addEventListener("click", () => {
      if (button.dataset.scene !== shownScene) remember("story", null);
      showScene(button.dataset.scene);
    });
  }
}

function restoreScene() {
  const wanted = address.get("scene");
  showScene(sceneButtons.some((button) => button.dataset.scene === wanted) ? wanted : firstScene);
}
