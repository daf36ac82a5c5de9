// Commands, to be taken to a terminal; and the address, to be given to somebody else.
function copied(button, text, source) {
  const name = button.textContent;
  const said = (word) => {
    button.textContent = word;
    setTimeout(() => { button.textContent = name; }, 1600);
  };
  const choose = () => {
    if (source) getSelection().selectAllChildren(source);
    said(source ? "Selected" : "Copying is blocked");
  };
  if (!navigator.clipboard) return choose();
  navigator.clipboard.writeText(text).then(() => said("Copied"), choose);
}

// Of what a terminal showed only what was typed, without its prompt.
function typedIn(text) {
  const lines = text.trim().split("\n");
  const typed = lines.filter((line) => line.startsWith("$ ")).map((line) => line.slice(2));
  return (typed.length > 0 ? typed : lines).join("\n");
}

function followCopies() {
  for (const block of document.querySelectorAll(".words pre")) {
    const button = document.createElement("button");
    button.type = "button";
    button.className = "copy";
    button.textContent = "Copy";
    const around = document.createElement("div");
    around.className = "code";
    block.replaceWith(around);
    around.append(block, button);
  }
  document.addEventListener("click", (e) => {
    const button = e.target.closest("button.copy, #link");
    if (!button || button.closest(".space-time")) return;
    if (button.id === "link") {
      writeAddress();
      return copied(button, location.href, null);
    }
    const source = button.previousElementSibling;
    copied(button, typedIn(source.textContent), source);
  });
}
