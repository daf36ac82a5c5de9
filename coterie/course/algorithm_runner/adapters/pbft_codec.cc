// See pbft_codec.h.
#include "coterie/course/algorithm_runner/adapters/pbft_codec.h"

#include <tuple>
#include <type_traits>

#include "coterie/course/algorithm_runner/adapters/adapter.h"

namespace coterie::algorithm_runner {

namespace {

// The place in pbft::Message. It is signed too, so that a prepare cannot pass for a commit.
template <class Body, uint16_t place = 0>
constexpr uint16_t kind_number() {
  if constexpr (std::is_same_v<std::variant_alternative_t<place, pbft::Message>,
                               pbft::Signed<Body>>) {
    return place;
  } else {
    return kind_number<Body, place + 1>();
  }
}

// The fields of the types that base/codec.h cannot walk, because they inherit or hold a Signed<>.
// Void for all other types.
template <class Value>
auto fields_of(Value& value) {
  using T = std::remove_const_t<Value>;
  if constexpr (std::is_same_v<T, pbft::PrePrepare>) {
    return std::tie(value.view, value.sequence, value.digest, value.request);
  } else if constexpr (std::is_base_of_v<pbft::Assignment, T>) {
    return std::tie(value.view, value.sequence, value.digest);
  } else if constexpr (std::is_same_v<T, pbft::PreparedCertificate>) {
    return std::tie(value.pre_prepare, value.prepares);
  } else if constexpr (std::is_same_v<T, pbft::CommittedCertificate>) {
    return std::tie(value.pre_prepare, value.commits);
  } else if constexpr (std::is_same_v<T, pbft::StableCheckpoint>) {
    return std::tie(value.sequence, value.digest, value.proof);
  } else if constexpr (std::is_same_v<T, pbft::ViewChange>) {
    return std::tie(value.view, value.stable, value.prepared);
  } else if constexpr (std::is_same_v<T, pbft::NewView>) {
    return std::tie(value.view, value.view_changes, value.pre_prepares);
  } else if constexpr (std::is_same_v<T, pbft::StateTransfer>) {
    return std::tie(value.stable, value.state);
  }
}

// A value to read into. A Signed<> has no default, so it is signed by nobody.
template <class T>
T placeholder() {
  if constexpr (requires(T value) { value.authentic(); }) {
    using Body = std::remove_cvref_t<decltype(*std::declval<T>())>;
    return pbft::Key(NodeId()).sign(placeholder<Body>());
  } else if constexpr (requires(T value) { value.pre_prepare; }) {
    return {placeholder<pbft::Signed<pbft::PrePrepare>>(), {}};
  } else {
    return {};
  }
}

struct SigningWriter {
  const SigningKeys& keys;
  PayloadBuilder& out;

  template <class Body>
  void put(const pbft::Signed<Body>& message) {
    if (!message.evidence().empty()) return out.append(message.evidence());
    const size_t start = out.size();
    put(kind_number<Body>());
    put(message.sender());
    put(*message);
    out.append(keys.sign(out.view().substr(start)));
  }

  template <class T>
  void put(const T& value) {
    if constexpr (wire::is_vector<T>::value) {
      put(static_cast<uint32_t>(value.size()));
      for (const auto& element : value) put(element);
    } else if constexpr (wire::is_optional<T>::value) {
      put(value.has_value());
      if (value) put(*value);
    } else if constexpr (std::is_void_v<decltype(fields_of(value))>) {
      wire::encode(out, value);
    } else {
      std::apply([this](const auto&... field) { (this->put(field), ...); }, fields_of(value));
    }
  }
};

class VerifyingReader {
 public:
  VerifyingReader(const SigningKeys& keys, const Payload& bytes)
      : keys_(keys), bytes_(bytes.view()), in_(bytes) {}

  template <size_t place = 0>
  Result<pbft::Message> message_of_kind(uint16_t kind) {
    if constexpr (place < std::variant_size_v<pbft::Message>) {
      if (kind != place) return message_of_kind<place + 1>(kind);
      auto message = take<std::variant_alternative_t<place, pbft::Message>>();
      if (in_.ok() && in_.remaining() == 0) return pbft::Message(std::move(message));
    }
    return fail(Fault::corrupt, problem_);
  }

 private:
  size_t position() const { return bytes_.size() - in_.remaining(); }

  template <class T>
  T take() {
    T value = placeholder<T>();
    read(value);
    return value;
  }

  template <class Body>
  void read(pbft::Signed<Body>& message) {
    const size_t start = position();
    if (take<uint16_t>() != kind_number<Body>()) return in_.latch_failure();
    const auto signer = take<NodeId>();
    Body body = take<Body>();
    if (!check_signature(signer, start)) return;
    message = pbft::Key(signer).attest(std::move(body),
                                       std::string(bytes_.substr(start, position() - start)));
  }

  template <class T>
  void read(T& value) {
    if constexpr (wire::is_vector<T>::value) {
      for (auto count = take<uint32_t>(); count > 0 && in_.ok(); --count)
        value.push_back(take<typename T::value_type>());
    } else if constexpr (wire::is_optional<T>::value) {
      if (take<bool>()) value = take<typename T::value_type>();
    } else if constexpr (std::is_void_v<decltype(fields_of(value))>) {
      wire::decode(in_, value);
    } else {
      std::apply([this](auto&... field) { (this->read(field), ...); }, fields_of(value));
    }
  }

  // Reads the signature of the bytes from `start` up to here.
  bool check_signature(NodeId signer, size_t start) {
    const std::string_view covered = bytes_.substr(start, position() - start);
    const std::string_view signature = in_.take(SigningKeys::signature_bytes);
    if (in_.ok() && !keys_.verify(signer, covered, signature)) {
      problem_ = fmt::format("the signature of node {} is wrong", signer);
      in_.latch_failure();
    }
    return in_.ok();
  }

  const SigningKeys& keys_;
  std::string_view bytes_;
  WireReader in_;
  std::string problem_ = "malformed message";
};

}  // namespace

Payload PbftCodec::encode(const pbft::Message& message) const {
  PayloadBuilder out;
  std::visit([&](const auto& one) { SigningWriter{keys, out}.put(one); }, message);
  return out.take();
}

Result<pbft::Message> PbftCodec::decode(const Payload& bytes) const {
  return VerifyingReader(keys, bytes).message_of_kind(WireReader(bytes).integer<uint16_t>());
}

}  // namespace coterie::algorithm_runner
