// See link.h.
#include "coterie/course/labs/32-untrusted-network/link.h"

#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/course/algorithms/secure/handshake.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/scripted_network.h"

namespace coterie::labs::untrusted {

namespace {

using secure::PrivateKey;

constexpr NodeId ann(1), eve(2), bank(3);
constexpr std::string_view payment = "pay 0100";
constexpr size_t first_digit = 4;

enum class Fate : uint8_t { passed, damaged, altered, repeated };

struct Packet {
  secure::Record record;
  size_t number = 0;  // for the lab's counts; the bank decides without it
};

// The bits to flip so that the amount's leading 0 becomes a 9. A CRC changes by what depends on the
// flipped bits alone, so the checksum is kept right without being read (Borisov et al., 2001).
std::string alteration() {
  const std::string zeros(payment.size(), '\0');
  std::string mask = zeros;
  mask[first_digit] = '0' ^ '9';
  const std::string of_mask = secure::checksum_of(mask), of_zeros = secure::checksum_of(zeros);
  for (size_t i = 0; i < of_mask.size(); ++i) mask += static_cast<char>(of_mask[i] ^ of_zeros[i]);
  return mask;
}

class Transfer {
 public:
  Transfer(const secure::Protection& protection, sim::Delay delay, uint64_t seed)
      : network_({seed, {delay}}, 3),
        random_(seed),
        sender_(protection, PrivateKey(1).agree(PrivateKey(2).public_key(), 0)),
        receiver_(protection, PrivateKey(2).agree(PrivateKey(1).public_key(), 0)) {
    network_.on_receive([this](NodeId self, NodeId, const Packet& packet) {
      if (self == eve) {
        at_eve(packet);
      } else {
        at_bank(packet);
      }
    });
  }

  void send(Fate fate) {
    sent_.push_back({fate});
    network_.send(ann, eve, {sender_.seal(std::string(payment)), sent_.size() - 1});
  }
  void record(picture::RunRecorder& story) {
    story_ = &story;
    picture::record(network_, story, [](const Packet& packet) {
      return picture::MessageName{
          "payment",
          packet.record.content.text.read({}).value_or("********").substr(0, payment.size())};
    });
  }
  sim::ScriptedNetwork<Packet>& network() { return network_; }
  const Payments& counts() const { return counts_; }
  int paid() const { return paid_; }  // while it is recorded

 private:
  struct Sent {
    Fate fate = Fate::passed;
    bool done = false;
  };

  void at_eve(Packet packet) {
    secure::Text& text = packet.record.content.text;
    if (text.read({})) counts_.read += 1;
    const Fate fate = sent_[packet.number].fate;
    if (fate == Fate::damaged) {
      const uint64_t bit = random_.below(8 * text.size());
      text.flip(std::string(static_cast<size_t>(bit / 8), '\0') + static_cast<char>(1 << bit % 8));
    } else if (fate == Fate::altered) {
      text.flip(alteration());
      note(eve, "flips bits");
    } else if (fate == Fate::repeated) {
      network_.after(milliseconds(25), [this, packet] {
        note(eve, "repeats it");
        network_.send(eve, bank, packet);
      });
    }
    network_.send(eve, bank, std::move(packet));
  }

  void at_bank(const Packet& packet) {
    Sent& sent = sent_[packet.number];
    const Result<std::string> order = receiver_.open(packet.record);
    if (!order) {
      if (sent.fate == Fate::passed) counts_.good_refused += 1;
      return note(bank, order.error().message);
    }
    if (*order != payment) (sent.fate == Fate::damaged ? counts_.damaged : counts_.altered) += 1;
    if (std::exchange(sent.done, true)) counts_.repeated += 1;
    if (story_ == nullptr) return;
    const int amount = std::stoi(order->substr(first_digit));
    paid_ += amount;
    note(bank, std::to_string(amount));
  }

  void note(NodeId node, const std::string& text) {
    if (story_ != nullptr) story_->note(network_.now(), node, text);
  }

  sim::ScriptedNetwork<Packet> network_;
  Random random_;
  secure::Sender sender_;
  secure::Receiver receiver_;
  std::vector<Sent> sent_;
  Payments counts_;
  picture::RunRecorder* story_ = nullptr;
  int paid_ = 0;
};

}  // namespace

Payments send_payments(const secure::Protection& protection, const Link& link, uint64_t count,
                       uint64_t seed) {
  Transfer transfer(protection, sim::Delay::uniform(milliseconds(1), milliseconds(5)), seed);
  Random random(mix_seed(seed, 1));
  for (uint64_t i = 0; i < count; ++i) {
    const double drawn = random.unit();
    transfer.send(drawn < link.tamper                    ? Fate::altered
                  : drawn < 2 * link.tamper              ? Fate::repeated
                  : drawn < 2 * link.tamper + link.noise ? Fate::damaged
                                                         : Fate::passed);
    transfer.network().run_for(milliseconds(1));
  }
  transfer.network().run_for(seconds(1));
  return transfer.counts();
}

picture::Run tell_payments(const secure::Protection& protection) {
  picture::RunRecorder story(3);
  story.name(ann, "Ann");
  story.name(eve, "Eve");
  story.name(bank, "bank");
  Transfer transfer(protection, sim::Delay::constant(milliseconds(8)), 1);
  transfer.record(story);
  for (const Fate fate : {Fate::passed, Fate::altered, Fate::repeated}) {
    transfer.network().run_for(milliseconds(3));
    transfer.send(fate);
    transfer.network().run_for(milliseconds(22));
  }
  transfer.network().run_for(milliseconds(40));
  story.run().title =
      fmt::format("Ann orders three payments of 100. Eve reads {}, and the bank pays {}",
                  transfer.counts().read == 0 ? "none" : "them", transfer.paid());
  return story.finish(transfer.network().now());
}

std::string refusal_of(Credential credential, bool as_client, bool names_checked) {
  using secure::Certificate;
  using secure::Handshake;
  const PrivateKey authority(1), honest_key(2), absent_key(3), eves_key(4);
  const std::string honest_name = as_client ? "bank" : "Ann",
                    absent_name = as_client ? "Ann" : "bank";
  const Certificate credentials[] = {{{absent_name, eves_key.public_key()}, eves_key},
                                     {{absent_name, absent_key.public_key()}, authority},
                                     {{"Eve", eves_key.public_key()}, authority}};
  constexpr NodeId honest(1);
  sim::MessageSimulator<Handshake> world({});
  world.add(honest, [&](NodeId, Now now) {
    return Handshake(
        {.peer = eve,
         .is_client = !as_client,
         .certificate = {{honest_name, honest_key.public_key()}, authority},
         .key = honest_key,
         .ephemeral = PrivateKey(5),
         .authority = authority.public_key(),
         .accepts = [&](const std::string& name) { return !names_checked || name == absent_name; }},
        now);
  });
  world.add(eve, [&](NodeId, Now now) {
    return Handshake({.peer = honest,
                      .is_client = as_client,
                      .certificate = credentials[static_cast<size_t>(credential)],
                      .key = eves_key,
                      .ephemeral = PrivateKey(6),
                      .authority = authority.public_key(),
                      .accepts = [](const std::string&) { return true; }},
                     now);
  });
  std::string refusal = "no answer";
  world.on_effects([&](NodeId node, const Handshake::Effects& effects) {
    if (node == honest && !effects.errors.empty()) refusal = effects.errors.front().message;
  });
  world.run_for(milliseconds(10));
  return world.machine(honest).session() ? "" : refusal;
}

}  // namespace coterie::labs::untrusted
