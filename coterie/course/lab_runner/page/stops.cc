// The runs of a page: see run_for_page() in page.h.
#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/execute.h"
#include "coterie/course/lab_runner/page/page.h"
#include "coterie/course/lab_runner/page/run.h"

namespace coterie::lab {

namespace {

Settings with(Settings settings, const Parameter& key, const std::string& value) {
  const bool taken = settings.set(key.name, value).has_value();
  COTERIE_ASSERT(taken);
  return settings;
}

// Where the value stands among others; choices stand as the lab has them.
double rank_of(const Parameter& key, const Settings& others, const std::string& value) {
  const Settings settings = with(others, key, value);
  switch (key.kind) {
    case Parameter::Kind::whole:
      return settings.whole<double>(key.name);
    case Parameter::Kind::real:
      return settings.real(key.name);
    case Parameter::Kind::duration:
      return settings.duration(key.name).seconds();
    case Parameter::Kind::choice:
      break;
  }
  return static_cast<double>(std::find(key.choices.begin(), key.choices.end(), value) -
                             key.choices.begin());
}

// The stops with the one that is to be shown first among them; its place is returned.
size_t take_in(const Parameter& key, const Settings& settings, std::vector<std::string>& stops) {
  const std::string& chosen = settings.text(key.name);
  const double rank = rank_of(key, settings, chosen);
  const auto place = std::find_if(stops.begin(), stops.end(), [&](const std::string& stop) {
    return rank_of(key, settings, stop) >= rank;
  });
  const auto at = static_cast<size_t>(place - stops.begin());
  if (place == stops.end() || rank_of(key, settings, *place) != rank) stops.insert(place, chosen);
  return at;
}

// Whoever breaks the lab wants to see that, and no other scene.
void add_scenes(PageInput& input) {
  const Lab& lab = input.lab;
  if (lab.scene.empty() || !input.setup.broken.empty()) return;
  const Parameter& scene = parameter_of(lab, lab.scene);
  for (const std::string& choice : scene.choices) {
    if (input.setup.settings.is(lab.scene, choice)) continue;
    Setup one = input.setup;
    one.settings = with(input.setup.settings, scene, choice);
    one.runs = lab.runs_least;  // only the story is shown
    one.real = false;
    input.scenes.push_back({choice, execute(lab, one)});
  }
}

}  // namespace

PageInput run_for_page(const Lab& lab, const Setup& setup) {
  const Parameter& key = key_of(lab);
  std::vector<std::string> stops = lab.stops;
  const size_t first = take_in(key, setup.settings, stops);
  PageInput input{lab, setup, {}, 0, {}, {}, {}, {}, {}};
  input.setup.progress = {};
  for (size_t i = 0; i < stops.size(); ++i) {
    Setup one = setup;
    one.settings = with(setup.settings, key, stops[i]);
    if (i != first && lab.refuse != nullptr && !lab.refuse(one.settings).empty()) continue;
    one.progress = [&](double share) {
      setup.at((static_cast<double>(i) + share) / static_cast<double>(stops.size()));
    };
    if (i == first) input.standard = input.runs.size();
    input.runs.push_back({stops[i], execute(lab, one)});
  }
  add_scenes(input);
  setup.at(1);
  return input;
}

}  // namespace coterie::lab
