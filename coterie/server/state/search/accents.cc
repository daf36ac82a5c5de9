// See accents.h.
#include "coterie/server/state/search/accents.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

#include "coterie/base/text/utf8.h"
#include "coterie/server/state/json/path/characters.h"

namespace coterie::state::search {

namespace {

// Plain letters, and the characters that become them. Most follow from the decompositions of Unicode 14.0.
constexpr std::string_view accented_letters =
    "a=àáâãäåāăąǎǟǡǻȁȃȧḁạảấầẩẫậắằẳẵặ ae=ǣǽæ b=ḃḅḇ c=çćĉċčḉ "
    "d=ďḋḍḏḑḓđð e=èéêëēĕėęěȅȇȩḕḗḙḛḝẹẻẽếềểễệ f=ḟ ff=ﬀ ffi=ﬃ ffl=ﬄ "
    "fi=ﬁ fl=ﬂ g=ĝğġģǧǵḡ h=ĥȟḣḥḧḩḫẖħ i=ìíîïĩīĭįǐȉȋḭḯỉịıİ ij=ĳ "
    "j=ĵǰ k=ķǩḱḳḵ l=ĺļľḷḹḻḽłŀ m=ḿṁṃ n=ñńņňǹṅṇṉṋ "
    "o=òóôõöōŏőơǒǫǭǿȍȏȫȭȯȱṍṏṑṓọỏốồổỗộ o=ớờởỡợø oe=œ p=ṕṗ "
    "r=ŕŗřȑȓṙṛṝṟ s=śŝşšșṡṣṥṧṩẛ ss=ß t=ţťțṫṭṯṱẗŧ th=þ "
    "u=ùúûüũūŭůűųưǔǖǘǚǜȕȗṳṵṷṹṻụủứừửữự v=ṽṿ w=ŵẁẃẅẇẉẘ x=ẋẍ "
    "y=ýÿŷȳẏẙỳỵỷỹ z=źżžẑẓẕ α=άἀἁἂἃἄἅἆἇὰᾀᾁᾂᾃᾄᾅᾆᾇᾰᾱᾲᾳᾴᾶᾷ ε=έἐἑἒἓἔἕὲ "
    "η=ήἠἡἢἣἤἥἦἧὴᾐᾑᾒᾓᾔᾕᾖᾗῂῃῄῆῇ ι=ΐίϊἰἱἲἳἴἵἶἷὶῐῑῒῖῗ ο=όὀὁὂὃὄὅὸ "
    "ρ=ῤῥ υ=ΰϋύὐὑὒὓὔὕὖὗὺῠῡῢῦῧ ω=ώὠὡὢὣὤὥὦὧὼᾠᾡᾢᾣᾤᾥᾦᾧῲῳῴῶῷ е=ё ";

// Likewise for all other letters and marks that Unicode 14.0 decomposes, without the marks that are dropped.
constexpr std::string_view composed_letters =
    "ʒ=ǯ ʹ=\u0374 α=\u1f71 ε=\u1f73 η=\u1f75 ι=\u1f77\u1fd3 ο=\u1f79 υ=\u1f7b\u1fe3 ω=\u1f7d "
    "ϒ=ϓϔ а=ӑӓ г=ѓ е=ѐӗ ж=ӂӝ з=ӟ и=йѝӣӥ к=ќ о=ӧ у=ўӯӱӳ ч=ӵ ы=ӹ э=ӭ і=ї ѵ=ѷ ә=ӛ ө=ӫ "
    "\u05d0\u05b7=\ufb2e \u05d0\u05b8=\ufb2f \u05d0\u05bc=\ufb30 \u05d1\u05bc=\ufb31 "
    "\u05d1\u05bf=\ufb4c \u05d2\u05bc=\ufb32 \u05d3\u05bc=\ufb33 \u05d4\u05bc=\ufb34 "
    "\u05d5\u05b9=\ufb4b \u05d5\u05bc=\ufb35 \u05d6\u05bc=\ufb36 \u05d8\u05bc=\ufb38 "
    "\u05d9\u05b4=\ufb1d \u05d9\u05bc=\ufb39 \u05da\u05bc=\ufb3a \u05db\u05bc=\ufb3b "
    "\u05db\u05bf=\ufb4d \u05dc\u05bc=\ufb3c \u05de\u05bc=\ufb3e \u05e0\u05bc=\ufb40 "
    "\u05e1\u05bc=\ufb41 \u05e3\u05bc=\ufb43 \u05e4\u05bc=\ufb44 \u05e4\u05bf=\ufb4e "
    "\u05e6\u05bc=\ufb46 \u05e7\u05bc=\ufb47 \u05e8\u05bc=\ufb48 \u05e9\u05bc=\ufb49 "
    "\u05e9\u05bc\u05c1=\ufb2c \u05e9\u05bc\u05c2=\ufb2d \u05e9\u05c1=\ufb2a \u05e9\u05c2=\ufb2b "
    "\u05ea\u05bc=\ufb4a \u05f2\u05b7=\ufb1f \u0627\u0653=\u0622 \u0627\u0654=\u0623 "
    "\u0627\u0655=\u0625 \u0648\u0654=\u0624 \u064a\u0654=\u0626 \u06c1\u0654=\u06c2 "
    "\u06d2\u0654=\u06d3 \u06d5\u0654=\u06c0 \u0915\u093c=\u0958 \u0916\u093c=\u0959 "
    "\u0917\u093c=\u095a \u091c\u093c=\u095b \u0921\u093c=\u095c \u0922\u093c=\u095d "
    "\u0928\u093c=\u0929 \u092b\u093c=\u095e \u092f\u093c=\u095f \u0930\u093c=\u0931 "
    "\u0933\u093c=\u0934 \u09a1\u09bc=\u09dc \u09a2\u09bc=\u09dd \u09af\u09bc=\u09df "
    "\u09c7\u09be=\u09cb \u09c7\u09d7=\u09cc \u0a16\u0a3c=\u0a59 \u0a17\u0a3c=\u0a5a "
    "\u0a1c\u0a3c=\u0a5b \u0a2b\u0a3c=\u0a5e \u0a32\u0a3c=\u0a33 \u0a38\u0a3c=\u0a36 "
    "\u0b21\u0b3c=\u0b5c \u0b22\u0b3c=\u0b5d \u0b47\u0b3e=\u0b4b \u0b47\u0b56=\u0b48 "
    "\u0b47\u0b57=\u0b4c \u0b92\u0bd7=\u0b94 \u0bc6\u0bbe=\u0bca \u0bc6\u0bd7=\u0bcc "
    "\u0bc7\u0bbe=\u0bcb \u0c46\u0c56=\u0c48 \u0cbf\u0cd5=\u0cc0 \u0cc6\u0cc2=\u0cca "
    "\u0cc6\u0cc2\u0cd5=\u0ccb \u0cc6\u0cd5=\u0cc7 \u0cc6\u0cd6=\u0cc8 \u0d46\u0d3e=\u0d4a "
    "\u0d46\u0d57=\u0d4c \u0d47\u0d3e=\u0d4b \u0dd9\u0dca=\u0dda \u0dd9\u0dcf=\u0ddc "
    "\u0dd9\u0dcf\u0dca=\u0ddd \u0dd9\u0ddf=\u0dde \u0f40\u0fb5=\u0f69 \u0f42\u0fb7=\u0f43 "
    "\u0f4c\u0fb7=\u0f4d \u0f51\u0fb7=\u0f52 \u0f56\u0fb7=\u0f57 \u0f5b\u0fb7=\u0f5c "
    "\u0f71\u0f72=\u0f73 \u0f71\u0f74=\u0f75 \u0f71\u0f80=\u0f81 \u0f90\u0fb5=\u0fb9 "
    "\u0f92\u0fb7=\u0f93 \u0f9c\u0fb7=\u0f9d \u0fa1\u0fb7=\u0fa2 \u0fa6\u0fb7=\u0fa7 "
    "\u0fab\u0fb7=\u0fac \u0fb2\u0f80=\u0f76 \u0fb3\u0f80=\u0f78 \u1025\u102e=\u1026 "
    "\u1b05\u1b35=\u1b06 \u1b07\u1b35=\u1b08 \u1b09\u1b35=\u1b0a \u1b0b\u1b35=\u1b0c "
    "\u1b0d\u1b35=\u1b0e \u1b11\u1b35=\u1b12 \u1b3a\u1b35=\u1b3b \u1b3c\u1b35=\u1b3d "
    "\u1b3e\u1b35=\u1b40 \u1b3f\u1b35=\u1b41 \u1b42\u1b35=\u1b43 \u3046\u3099=\u3094 "
    "\u304b\u3099=\u304c \u304d\u3099=\u304e \u304f\u3099=\u3050 \u3051\u3099=\u3052 "
    "\u3053\u3099=\u3054 \u3055\u3099=\u3056 \u3057\u3099=\u3058 \u3059\u3099=\u305a "
    "\u305b\u3099=\u305c \u305d\u3099=\u305e \u305f\u3099=\u3060 \u3061\u3099=\u3062 "
    "\u3064\u3099=\u3065 \u3066\u3099=\u3067 \u3068\u3099=\u3069 \u306f\u3099=\u3070 "
    "\u306f\u309a=\u3071 \u3072\u3099=\u3073 \u3072\u309a=\u3074 \u3075\u3099=\u3076 "
    "\u3075\u309a=\u3077 \u3078\u3099=\u3079 \u3078\u309a=\u307a \u307b\u3099=\u307c "
    "\u307b\u309a=\u307d \u309d\u3099=\u309e \u30a6\u3099=\u30f4 \u30ab\u3099=\u30ac "
    "\u30ad\u3099=\u30ae \u30af\u3099=\u30b0 \u30b1\u3099=\u30b2 \u30b3\u3099=\u30b4 "
    "\u30b5\u3099=\u30b6 \u30b7\u3099=\u30b8 \u30b9\u3099=\u30ba \u30bb\u3099=\u30bc "
    "\u30bd\u3099=\u30be \u30bf\u3099=\u30c0 \u30c1\u3099=\u30c2 \u30c4\u3099=\u30c5 "
    "\u30c6\u3099=\u30c7 \u30c8\u3099=\u30c9 \u30cf\u3099=\u30d0 \u30cf\u309a=\u30d1 "
    "\u30d2\u3099=\u30d3 \u30d2\u309a=\u30d4 \u30d5\u3099=\u30d6 \u30d5\u309a=\u30d7 "
    "\u30d8\u3099=\u30d9 \u30d8\u309a=\u30da \u30db\u3099=\u30dc \u30db\u309a=\u30dd "
    "\u30ef\u3099=\u30f7 \u30f0\u3099=\u30f8 \u30f1\u3099=\u30f9 \u30f2\u3099=\u30fa "
    "\u30fd\u3099=\u30fe \U00011099\U000110ba=\U0001109a \U0001109b\U000110ba=\U0001109c "
    "\U000110a5\U000110ba=\U000110ab \U00011131\U00011127=\U0001112e "
    "\U00011132\U00011127=\U0001112f \U00011347\U0001133e=\U0001134b "
    "\U00011347\U00011357=\U0001134c \U000114b9\U000114b0=\U000114bc "
    "\U000114b9\U000114ba=\U000114bb \U000114b9\U000114bd=\U000114be "
    "\U000115b8\U000115af=\U000115ba \U000115b9\U000115af=\U000115bb "
    "\U00011935\U00011930=\U00011938 ";

std::map<uint32_t, std::string_view> by_character(std::string_view table) {
  std::map<uint32_t, std::string_view> made;
  for (std::string_view rest = table; !rest.empty(); rest.remove_prefix(1)) {
    const std::string_view plain = rest.substr(0, rest.find('='));
    for (rest.remove_prefix(plain.size() + 1); rest[0] != ' ';) {
      const Character character = first_character(rest);
      made[character.code] = plain;
      rest.remove_prefix(character.bytes);
    }
  }
  return made;
}

const std::map<uint32_t, std::string_view>& plain_letters() {
  static const auto all = by_character(accented_letters);
  return all;
}

// The Unicode Standard, section 3.12. 0: they make no syllable.
uint32_t joined_hangul(uint32_t first, uint32_t next) {
  constexpr uint32_t syllable = 0xac00, leading = 0x1100, vowel = 0x1161, trailing = 0x11a7;
  constexpr uint32_t leadings = 19, vowels = 21, trailings = 28;
  if (first - leading < leadings && next - vowel < vowels)
    return syllable + ((first - leading) * vowels + next - vowel) * trailings;
  const bool is_open =
      first - syllable < leadings * vowels * trailings && (first - syllable) % trailings == 0;
  return is_open && next - trailing - 1 < trailings - 1 ? first + next - trailing : 0;
}

bool is_combining(uint32_t code) {
  static const json::CharacterSet marks = json::merged(*json::category("Mn"));
  const auto found = std::ranges::lower_bound(marks, code, {}, &json::CharacterRange::last);
  return found != marks.end() && found->first <= code;
}

}  // namespace

std::string without_accents(std::string_view word) {
  constexpr uint32_t first_mark = 0x300, last_mark = 0x36f;
  constexpr uint32_t wide_zero = 0xff10, wide_z = 0xff5a;
  std::string plain;
  for (size_t bytes = 0; !word.empty(); word.remove_prefix(bytes)) {
    const Character character = first_character(word);
    const uint32_t code = character.bytes > 0 ? character.code : 0;
    bytes = std::max<size_t>(character.bytes, 1);
    if (const auto found = plain_letters().find(code); found != plain_letters().end()) {
      plain += found->second;
    } else if (code >= wide_zero && code <= wide_z) {
      plain += static_cast<char>(code - wide_zero + '0');
    } else if (code < first_mark || code > last_mark) {
      plain += word.substr(0, bytes);
    }
  }
  return plain;
}

std::string in_one_form(std::string_view word) {
  static const auto parts = by_character(composed_letters);
  if (!is_utf8(word)) return std::string(word);
  std::vector<uint32_t> codes;
  for (size_t bytes = 0; !word.empty(); word.remove_prefix(bytes)) {
    const Character character = first_character(word);
    bytes = character.bytes;
    if (const auto found = parts.find(character.code); found != parts.end()) {
      for (std::string_view rest = found->second; !rest.empty();
           rest.remove_prefix(first_character(rest).bytes))
        codes.push_back(first_character(rest).code);
    } else if (const uint32_t joined =
                   codes.empty() ? 0 : joined_hangul(codes.back(), character.code)) {
      codes.back() = joined;
    } else {
      codes.push_back(character.code);
    }
  }
  for (auto mark = codes.begin(); mark != codes.end();) {
    const auto end = std::find_if_not(mark, codes.end(), is_combining);
    std::sort(mark, end);
    mark = std::find_if(end, codes.end(), is_combining);
  }
  std::string plain;
  for (const uint32_t code : codes) append_utf8(plain, code);
  return plain;
}

}  // namespace coterie::state::search
