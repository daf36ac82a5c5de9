// What an address says is there at once.
function restore() {
  address = new URLSearchParams(location.hash.slice(1));
  restoreStop();
  restoreScene();
  restoreOwn();
  endTween();
  restoreSketch();
  restoreGuesses();
  if (!form) startStory();
}
followDial();
followScenes();
followOwn();
followGuesses();
followSketch();
followCursor();
followCopies();
restore();
addEventListener("hashchange", restore);
