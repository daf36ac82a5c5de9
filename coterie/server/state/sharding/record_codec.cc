// See record_codec.h.
#include "coterie/server/state/sharding/record_codec.h"

#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

void encode_record(PayloadBuilder& out, uint8_t db, const Record& record) {
  snapshot::FrameWriter fields(out);
  fields.put(db);
  fields.put(static_cast<uint8_t>(record.value.type()));
  fields.put(static_cast<uint8_t>(record.has_field_deadlines()));
  fields.put(record.revision.value);
  fields.put(record.deadline_ms());
  fields.put(record.value.elements());
  fields.put_bytes(record.key());
  snapshot::ElementWriter::Bookmark bookmark;
  // A value writes its elements as far as a frame has room.
  for (uint64_t done = 0; done < record.value.elements();) {
    PayloadBuilder piece;
    snapshot::FrameWriter frame(piece);
    snapshot::ElementWriter elements(frame, &bookmark);
    done += record.value.write_elements(done, elements);
    out.append(piece.view());
    out.append(elements.tail().view());
  }
}

bool decode_records(std::string_view bytes, const std::function<void(DecodedRecord&&)>& visit) {
  for (snapshot::FrameReader in(bytes); !in.at_end();) {
    DecodedRecord record;
    record.db = in.get<uint8_t>();
    const auto type = in.get<uint8_t>();
    const bool timed = in.get<uint8_t>() != 0;
    record.revision = Revision(in.get<uint64_t>());
    record.deadline_ms = in.get<int64_t>();
    uint64_t elements = in.get<uint64_t>();
    record.key = in.get_bytes();
    if (!in.ok() || record.db >= databases || elements == 0 || type < 1 || type > value_classes)
      return false;
    record.value = Value(static_cast<ValueType>(type));
    if ((record.value.is(ValueType::string) && elements != 1) ||
        (timed && !record.value.is(ValueType::hash)))
      return false;
    while (elements > 0) {
      const uint64_t read = record.value.read_elements(in, elements, timed);
      if (read == 0 || !in.ok()) return false;
      elements -= read;
    }
    visit(std::move(record));
  }
  return true;
}

}  // namespace coterie::state
