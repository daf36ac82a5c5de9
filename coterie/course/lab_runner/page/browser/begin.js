// Before anything is painted: whoever has not yet asked to see is asked first.
document.documentElement.classList.add("live");
if (document.documentElement.dataset.asks === "" && !/[#&]open\b/.test(location.hash)) {
  document.documentElement.classList.add("veiled");
}
