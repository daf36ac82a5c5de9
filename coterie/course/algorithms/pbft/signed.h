// A model of digital signatures, not cryptography: the type system stands in for it. What is signed
// cannot be changed, anybody can pass it on and check it, and only the holder of a node's Key can
// make it valid in that node's name. Whoever sets up a run hands out the keys. This is what Castro
// and Liskov assume of signatures ("Practical Byzantine Fault Tolerance", 1999, section 2); it
// protects nothing on a real network.
#pragma once

#include <memory>
#include <utility>

#include "coterie/base/ids.h"

namespace coterie::pbft {

template <class Body>
class Signed {
 public:
  NodeId sender() const { return sender_; }  // as it claims
  bool authentic() const { return signer_ == sender_; }
  const Body& operator*() const { return *body_; }
  const Body* operator->() const { return body_.get(); }

 private:
  friend class Key;
  Signed(NodeId sender, NodeId signer, Body body)
      : sender_(sender), signer_(signer), body_(std::make_shared<const Body>(std::move(body))) {}

  NodeId sender_, signer_;
  std::shared_ptr<const Body> body_;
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

 private:
  NodeId owner_;
};

}  // namespace coterie::pbft
