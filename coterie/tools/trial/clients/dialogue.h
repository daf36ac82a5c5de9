// A dialogue is a short exchange of a few connections with a cluster, together with the replies that Redis or the
// manual prescribes. It is written as text, one step a line:
//
//     A SET ^:k 1 => OK          connection A sends a command. In a pattern, * is any text, and | divides choices
//     A& BLPOP ^:k 0 => *        the dialogue goes on without waiting for the reply
//     A? GET ^:k => nil          the command is repeated until its reply matches
//     A! => push[*]              what was pushed to A since its last such step must come to match
//     A~ GET ^:k => "1"          another reply ends the dialogue without a verdict
//     A. ^:k => waiter           waits until some group has a waiter for the key, or with `nobody` until none has
//     A-                         the connection is closed
//
// Replies are compared as resp::describe() shows them, and a lost connection as `closed`. The sign ^ stands for a
// name that no other visit has, and ^^ for the last reply whose pattern was ^^, or for its first value
// if it is a map.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::trial {

struct DialogueStep {
  enum class Kind : char {
    asks = ' ',
    goes_on = '&',
    repeats = '?',
    hears = '!',
    tries = '~',
    awaits = '.',
    leaves = '-'
  };
  size_t connection = 0;
  Kind kind = Kind::asks;
  std::vector<std::string> words;
  std::string_view pattern;
};

struct Dialogue {
  std::string_view name;
  bool keeps_data = false;     // so nobody may flush or evict its keys, scripts and indexes
  bool needs_calm = false;     // what it expects is not promised under faults
  bool only_on_tours = false;  // (tour.h) it is long, and faults would add little to it
  // It changes what all clients share. So only a tour holds it, by itself, and without shards or tiering.
  bool is_alone = false;
  // It counts the entries of a feed. With shards, a pipeline may be one transaction, with one entry for each key.
  bool goes_singly = false;
  std::vector<DialogueStep> steps = {};
};

// The words of an inline command. REQUIRES: its quotes are well-formed
std::vector<std::string> unquoted_words(std::string_view text);
// Each begins with a line "# name", in which " (data)", " (calm)", " (tour)", " (alone)" and " (singly)" set the
// flags. The text outlives the result.
// REQUIRES: it is well-formed
std::vector<Dialogue> read_dialogues(std::string_view text);
bool matches_pattern(std::string_view pattern, std::string_view text);

std::span<const Dialogue> all_dialogues();
extern const std::string_view connection_dialogues, data_dialogues, document_dialogues,
    operator_dialogues;
extern const std::string_view aggregation_dialogues, change_dialogues, json_dialogues,
    query_dialogues, vector_dialogues;

}  // namespace coterie::trial
