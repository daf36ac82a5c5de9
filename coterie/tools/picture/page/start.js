// Everything is there: begin.
for (const kind of hiddenFirst) hiddenKinds.add(kind);
part("simulated").hidden = !run.simulated;
// Of a small run there is no need for a strip with the whole.
overview.toggleAttribute("hidden", told.length <= 100);
offerKinds();
tellKinds();
drawLegend();
followButtons();
followKeys();
followPointer();
followOverview();
followPlayer();
goHome();
drawNow();
new ResizeObserver(drawSoon).observe(picture.parentElement);
return handle;
