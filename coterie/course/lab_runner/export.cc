// See export.h.
#include "coterie/course/lab_runner/export.h"

#include <cmath>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/verdict.h"

namespace coterie::lab {

namespace {

namespace json = boost::json;

// JSON knows no infinity.
json::value number(double value) {
  if (!std::isfinite(value)) return nullptr;
  if (value == std::floor(value) && std::fabs(value) < 1e15) return static_cast<int64_t>(value);
  return value;
}
json::value number(const std::optional<double>& value) {
  return value ? number(*value) : json::value(nullptr);
}

json::object row_json(const Row& row) {
  return {{"name", row.name},
          {"kind", kind_word(row.kind)},
          {"measured", number(row.measured)},
          {"predicted", number(row.predicted)},
          {"stderr", number(row.standard_error)},
          {"unit", row.unit},
          {"reference", row.reference},
          {"ok", row.ok()},
          {"claim", claim_sign(row.claim)},
          {"course", number(row.course)},
          {"example", row.example},
          {"fitted", row.fitted}};
}

json::object parameters_json(const Settings& settings) {
  json::object parameters;
  for (const Parameter& one : settings.parameters()) {
    json::value value(settings.text(one.name));
    if (one.kind == Parameter::Kind::whole) value = settings.whole(one.name);
    if (one.kind == Parameter::Kind::real) value = number(settings.real(one.name));
    parameters[one.name] = std::move(value);
  }
  return parameters;
}

std::string_view role_word(picture::Curve::Role role) {
  switch (role) {
    case picture::Curve::Role::measured:
      return "measured";
    case picture::Curve::Role::theory:
      return "theory";
    case picture::Curve::Role::course:
      return "course";
    case picture::Curve::Role::other:
      break;
  }
  return "other";
}

json::object axis_json(const picture::Axis& axis) {
  json::object out{{"label", axis.label}, {"unit", axis.unit}};
  if (!axis.names.empty()) out["names"] = json::array(axis.names.begin(), axis.names.end());
  return out;
}

json::array series_json(const std::vector<picture::Plot>& plots) {
  json::array series;
  for (const picture::Plot& plot : plots) {
    for (const picture::Curve& curve : plot.curves) {
      json::array points;
      points.reserve(curve.points.size());
      for (const picture::PlotPoint& point : curve.points)
        points.push_back({number(point.x), number(point.y), number(point.standard_error)});
      series.push_back(json::object{{"plot", plot.title},
                                    {"name", curve.name},
                                    {"role", role_word(curve.role)},
                                    {"x", axis_json(plot.x)},
                                    {"y", axis_json(plot.y)},
                                    {"points", std::move(points)}});
    }
  }
  return series;
}

json::array tables_json(const std::vector<Table>& tables) {
  json::array out;
  for (const Table& table : tables) {
    json::array lines;
    lines.reserve(table.lines.size());
    for (const auto& line : table.lines) lines.push_back(json::array(line.begin(), line.end()));
    out.push_back(json::object{{"title", table.title},
                               {"head", json::array(table.head.begin(), table.head.end())},
                               {"lines", std::move(lines)}});
  }
  return out;
}

// Quoted where a reader of CSV (RFC 4180) needs it.
std::string cell(const std::string& text) {
  if (text.find_first_of(",\"\n") == std::string::npos) return text;
  std::string out = "\"";
  for (const char c : text) out += c == '"' ? std::string("\"\"") : std::string(1, c);
  return out + "\"";
}

}  // namespace

std::string report_json(const Lab& lab, const Setup& setup, const Outcome& outcome) {
  json::array rows, events;
  rows.reserve(outcome.rows.size());
  for (const Row& row : outcome.rows) rows.push_back(row_json(row));
  events.reserve(outcome.events.size());
  for (const Event& event : outcome.events)
    events.push_back(
        json::object{{"at_s", number(event.at_s)}, {"node", event.node}, {"text", event.text}});
  const json::object all{{"lab", lab.name},
                         {"version", lab.version},
                         {"seed", setup.seed},
                         {"runs", setup.runs},
                         {"break", setup.broken},
                         {"parameters", parameters_json(setup.settings)},
                         {"ok", outcome.ok()},
                         {"break_unnoticed", is_break_unnoticed(setup, outcome)},
                         {"verdict", verdict_text(lab, setup, outcome)},
                         {"finding", outcome.finding},
                         {"rows", std::move(rows)},
                         {"series", series_json(outcome.plots)},
                         {"tables", tables_json(outcome.tables)},
                         {"events", std::move(events)}};
  return json::serialize(all) + "\n";
}

std::string report_csv(const Outcome& outcome) {
  std::string out = "name,kind,measured,predicted,stderr,unit,reference,ok\n";
  for (const Row& row : outcome.rows) {
    out += fmt::format("{},{},{},{},{},{},{},{}\n", cell(row.name), kind_word(row.kind),
                       row.measured, row.predicted ? fmt::format("{}", *row.predicted) : "",
                       row.standard_error, cell(row.unit), cell(row.reference), row.ok());
  }
  return out;
}

}  // namespace coterie::lab
