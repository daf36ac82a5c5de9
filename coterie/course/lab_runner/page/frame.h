// The head and the foot that all pages of the labs share.
#pragma once

#include <string>
#include <string_view>

namespace coterie::lab {

// Up to <body>. `diagram`: the page has a space-time diagram, and needs its style; `asks`: it is
// veiled until the reader has guessed.
struct PageHead {
  std::string_view title;
  bool diagram = false;
  bool asks = false;
  bool wasm = false;  // it may load a script from where it lies itself, and run WebAssembly
};
std::string page_head(const PageHead& head);

// With the scripts of a lab's page.
std::string page_end(bool diagram);

}  // namespace coterie::lab
