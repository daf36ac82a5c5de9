// coterie check --consistency: which consistency models allow a small history, as text and as JSON.
#pragma once

#include <iosfwd>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/tools/checker/consistency.h"
#include "coterie/tools/checker/notation.h"

namespace coterie::cli {

// JSON lines or the textbooks' notation, with `encoding` as for read_history(); at most 1 MiB.
// The result passes check_small_history(). Fault::invalid with the line and the reason.
Result<checker::NamedHistory> read_small_history(std::istream& in, const std::string& encoding);

struct ModelVerdict {
  checker::ConsistencyInfo info;
  checker::ConsistencyResult result;
};

// `wanted`: the name of a model, or "all".
std::vector<ModelVerdict> check_models(const checker::NamedHistory& named, std::string_view wanted,
                                       const checker::ConsistencyOptions& options);

// That of the weakest model that is violated; else of one that is not decided; else it holds.
checker::CheckResult overall_verdict(const std::vector<ModelVerdict>& verdicts);

std::string_view verdict_word(checker::Verdict verdict);  // as --json has it
std::string models_text(const checker::NamedHistory& named,
                        const std::vector<ModelVerdict>& verdicts);
std::string models_json(const checker::NamedHistory& named,
                        const std::vector<ModelVerdict>& verdicts);

}  // namespace coterie::cli
