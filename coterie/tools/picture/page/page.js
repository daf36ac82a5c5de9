// The page of one run: its address holds what is shown.
{
  const view = spaceTime(document.querySelector(".space-time"));
  const remember = () => {
    try { history.replaceState(null, "", "#" + view.state()); } catch { /* some frames do not allow it */ }
  };
  if (location.hash.length > 1) view.restore(location.hash);
  view.onState = remember;
  remember();
  window.addEventListener("hashchange", () => view.restore(location.hash));
}
