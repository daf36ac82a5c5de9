// See journal_effects.h.
#include "coterie/tools/trial/cluster/journal_effects.h"

#include <vector>

#include "coterie/server/journal/journal_format.h"

namespace coterie::trial {

void JournalEffects::translate(const sim::DiskEffect& effect,
                               const std::function<void(const sim::DiskEffect&)>& tell) {
  if (effect.operation != sim::DiskOperation::write) {
    if (effect.operation == sim::DiskOperation::rename) told_up_to_.erase(std::string(effect.to));
    return tell(effect);
  }
  if (effect.name == journal::journal_file) {
    if (!effect.durable) return;
    const journal::Batch batch = journal::decode_batch(effect.parts.at(0)).value();
    for (const journal::Record& record : batch.records) {
      const std::vector<Payload> parts = journal::parts_of({&record.patch, 1});
      told_up_to_[std::string(record.file)] = record.patch.end();
      tell({effect.operation, true, record.file, {}, record.patch.offset, parts});
    }
    return;
  }
  if (effect.offset == 0) told_up_to_.erase(std::string(effect.name));
  const auto told = told_up_to_.find(effect.name);
  if (told == told_up_to_.end()) return tell(effect);
  uint64_t offset = effect.offset;
  auto part = effect.parts.begin();
  while (part != effect.parts.end() && offset < told->second) offset += (part++)->size();
  const std::vector<Payload> rest(part, effect.parts.end());
  if (!rest.empty()) tell({effect.operation, effect.durable, effect.name, {}, offset, rest});
}

}  // namespace coterie::trial
