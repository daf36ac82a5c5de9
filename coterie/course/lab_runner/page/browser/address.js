// What the reader chose is in the address, so that a link leads back to it:
//   at      where the slider stands      q1, q2 ..  the guesses        open   he has seen the answers
//   sketch  the curve that he drew       story      the diagram's own state       scene  which story
const root = document.documentElement;
const byId = (id) => document.getElementById(id);
let address = new URLSearchParams(location.hash.slice(1));

// Browsers refuse addresses that change too often: it follows a little later, and the root has the
// class `writing` until then.
let writing = 0;
function remember(name, value) {
  if (value === null || value === "") address.delete(name);
  else address.set(name, value);
  if (writing !== 0) return;
  writing = setTimeout(writeAddress, 150);
  root.classList.add("writing");
}
function writeAddress() {
  clearTimeout(writing);
  writing = 0;
  root.classList.remove("writing");
  try { history.replaceState(null, "", "#" + address); } catch { /* some frames do not allow it */ }
}
