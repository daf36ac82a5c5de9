// See accents.h.
#include "coterie/server/state/search/accents.h"

#include <algorithm>
#include <cstdint>
#include <map>

#include "coterie/base/text/utf8.h"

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

const std::map<uint32_t, std::string_view>& plain_letters() {
  static const auto all = [] {
    std::map<uint32_t, std::string_view> made;
    for (std::string_view rest = accented_letters; !rest.empty(); rest.remove_prefix(1)) {
      const std::string_view plain = rest.substr(0, rest.find('='));
      for (rest.remove_prefix(plain.size() + 1); rest[0] != ' ';) {
        const Character character = first_character(rest);
        made[character.code] = plain;
        rest.remove_prefix(character.bytes);
      }
    }
    return made;
  }();
  return all;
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

}  // namespace coterie::state::search
