// A model of digital signatures, not cryptography: the type system stands in for it. What is signed
// cannot be changed, anybody can pass it on and check it, and only the holder of a node's Key can
// make it valid in that node's name. Whoever sets up a run hands out the keys. This is what Castro
// and Liskov assume of signatures ("Practical Byzantine Fault Tolerance", 1999, section 2); it
// protects nothing on a real network. There, course/algorithm_runner adds real signatures.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "coterie/base/ids.h"

namespace coterie::pbft {

template <class Body>
class Signed {
 public:
  NodeId sender() const { return sender_; }  // as it claims
  bool authentic() const { return signer_ == sender_; }
  const Body& operator*() const { return content_->body; }
  const Body* operator->() const { return &content_->body; }
  const std::string& evidence() const { return content_->evidence; }  // see Key::attest

 private:
  friend class Key;
  struct Content {
    Body body;
    std::string evidence;
  };
  Signed(NodeId sender, NodeId signer, Body body, std::string evidence = {})
      : sender_(sender),
        signer_(signer),
        content_(std::make_shared<const Content>(Content{std::move(body), std::move(evidence)})) {}

  NodeId sender_, signer_;
  std::shared_ptr<const Content> content_;
};

class Key {
 public:
  explicit Key(NodeId owner) : owner_(owner) {}
  NodeId owner() const { return owner_; }

  template <class Body>
  Signed<Body> sign(Body body) const {
    return sign_as(owner_, std::move(body));
  }
  // Not authentic in any name but the owner's.
  template <class Body>
  Signed<Body> sign_as(NodeId sender, Body body) const {
    return {sender, owner_, std::move(body)};
  }
  // For a transport that has verified the owner's real signature. The evidence stays with the message,
  // so that the transport can pass it on. The algorithm never reads it.
  template <class Body>
  Signed<Body> attest(Body body, std::string evidence) const {
    return {owner_, owner_, std::move(body), std::move(evidence)};
  }

 private:
  NodeId owner_;
};

}  // namespace coterie::pbft
