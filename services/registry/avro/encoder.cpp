#include "services/registry/avro/encoder.hpp"

#include "schema/base/crypto.hpp"
#include "schema/base/joined.hpp"
#include "schema/base/varint.hpp"
#include "services/registry/avro/decoder.hpp"
#include "services/registry/avro/logical_values.hpp"
#include "services/registry/avro/wording.hpp"
#include "services/registry/formats/parsed_schema.hpp"
#include "services/registry/formats/time_units.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <span>

namespace pessoa::registry::avro {

namespace {

// Defaults can multiply without writing a byte, and a union's branches can each read the same value.
constexpr size_t steps_base = 4'000'000, steps_per_byte = 64;

constexpr std::array<std::string_view, 6> json_kind_names{"null",     "a boolean", "a number",
                                                          "a string", "an array",  "an object"};

// A field's default is spelled as the specification says: bytes are code points, and logical types do not apply.
enum class spelling : uint8_t { record, field_default };

bool is_integer_text(std::string_view number) {
  return number.find_first_of(".eE") == std::string_view::npos;
}

bool is_decimal(logical_kind logical) {
  return logical == logical_kind::decimal || logical == logical_kind::big_decimal;
}

template <class Real>
std::optional<Real> parse_real(std::string_view text) {
  Real number = 0;
  const auto [end, failure] = std::from_chars(text.begin(), text.end(), number);
  if (end != text.end() || failure == std::errc::invalid_argument) return std::nullopt;
  if (failure == std::errc{}) return number;
  // Out of range is also said of a number whose nearest value is zero.
  const auto rough = std::strtod(std::string{text}.c_str(), nullptr);
  return std::abs(rough) < 1 ? std::optional{static_cast<Real>(rough)} : std::nullopt;
}

bool is_special_real(std::string_view text) {
  return text == "NaN" || text == "Infinity" || text == "-Infinity";
}

// Whether a float or a double gives the number back, as far as another type could do better.
bool keeps_number(kind real, std::string_view text) {
  const auto wide = parse_real<double>(text);
  if (!wide) return false;
  if (is_integer_text(text)) return std::abs(*wide) < (real == kind::float32 ? 0x1p24 : 0x1p53);
  if (real == kind::float64) return true;
  const auto narrow = parse_real<float>(text);
  if (!narrow) return false;
  std::array<char, 32> digits{};
  return parse_real<double>(
             {digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), *narrow).ptr})
         == wide;
}

// How a value suits a type, without a look at its parts. `exactly` is the form that the decoder writes.
enum class suits : uint8_t { exactly, without_loss, converted, no };

suits suitability(const type& of, const json_value& value, spelling spelled) {
  const auto only = [&value](json_kind wanted) { return value.is == wanted ? suits::exactly : suits::no; };
  const auto logical = spelled == spelling::record ? of.logical : logical_kind::none;
  const bool is_number = value.is == json_kind::number;
  switch (of.is) {
  case kind::null:
    return only(json_kind::null);
  case kind::boolean:
    return only(json_kind::boolean);
  case kind::int32:
  case kind::int64:
    if (is_number) return is_integer_text(value.text) ? suits::exactly : suits::converted;
    if (logical != logical_kind::none) return only(json_kind::string);
    return of.is == kind::int64 && value.is == json_kind::string ? suits::converted : suits::no;
  case kind::float32:
  case kind::float64:
    if (is_number && spelled == spelling::field_default) return suits::exactly;
    if (is_number && !keeps_number(of.is, value.text)) return suits::converted;
    if (is_number) return is_integer_text(value.text) ? suits::without_loss : suits::exactly;
    return is_special_real(value.text) ? suits::exactly : suits::no;
  case kind::bytes:
  case kind::fixed:
    if (is_number && is_decimal(logical)) return suits::converted;
    return only(logical == logical_kind::duration ? json_kind::object : json_kind::string);
  case kind::string:
  case kind::enumeration:
    return only(json_kind::string);
  case kind::array:
    return only(json_kind::array);
  case kind::record:
    if (value.is == json_kind::object && spelled == spelling::record
        && value.children.size() != of.fields.size())
      return suits::without_loss;
    [[fallthrough]];
  case kind::map:
    return only(json_kind::object);
  case kind::choice:
    break;
  }
  return suits::exactly;
}

// Requires: UTF-8.
std::optional<std::string> code_points_as_bytes(std::string_view text) {
  std::string bytes;
  for (size_t at = 0; at < text.size(); ++at) {
    const auto lead = static_cast<uint8_t>(text[at]);
    if (lead > 0xc3) return std::nullopt;
    bytes += static_cast<char>(lead < 0x80 ? lead : lead << 6U | (static_cast<uint8_t>(text[++at]) & 0x3fU));
  }
  return bytes;
}

void append_long(std::string& data, int64_t number) {
  std::array<uint8_t, varlong_bytes_max> bytes{};
  data.append(bytes.data(), write_varlong(bytes.data(), number));
}

void append_sized(std::string& data, std::string_view bytes) {
  append_long(data, std::ssize(bytes));
  data += bytes;
}

template <class Number>
void append_little_endian(std::string& data, Number number) {
  data.append(reinterpret_cast<const char*>(&number), sizeof number);
}

result<std::string> duration_bytes(const json_value& value) {
  std::string bytes;
  for (const auto name : duration_members) {
    const auto member = std::ranges::find(value.children, name, &json_value::name);
    if (member == value.children.end() || member->is != json_kind::number
        || value.children.size() != duration_members.size())
      return error{ec::invalid_record, "a duration has exactly the numbers months, days and milliseconds"};
    PESSOA_TRY(const auto count, parse_whole_number(member->text));
    if (count < 0 || count > UINT32_MAX)
      return error{ec::invalid_record, joined(count, " is out of range for a duration's ", name)};
    append_little_endian(bytes, static_cast<uint32_t>(count));
  }
  return bytes;
}

result<std::string> decimal_bytes(const type& of, std::string_view text) {
  PESSOA_TRY(auto number, parse_decimal(text, of));
  std::string bytes;
  if (of.logical == logical_kind::big_decimal) {
    append_sized(bytes, number.unscaled);
    append_long(bytes, number.scale);
    return bytes;
  }
  if (of.size > output_bytes_max)
    return error{ec::invalid_record, "the " + describe(of) + " is too large for a record"};
  if (of.size > number.unscaled.size())
    bytes.assign(of.size - number.unscaled.size(),
                 static_cast<uint8_t>(number.unscaled[0]) < 0x80 ? '\0' : '\xff');
  return bytes + number.unscaled;
}

result<std::string> binary_bytes(const type& of, const json_value& value, spelling spelled) {
  if (spelled == spelling::field_default) {
    auto bytes = code_points_as_bytes(value.text);
    if (!bytes) return error{ec::invalid_record, in_quotes(value.text) + " has a character above U+00FF"};
    if (std::string json; is_decimal(of.logical)) PESSOA_CHECK(decode(of, *bytes, json));
    return std::move(*bytes);
  }
  if (is_decimal(of.logical)) return decimal_bytes(of, value.text);
  if (of.logical == logical_kind::uuid) return parse_uuid(value.text);
  if (of.logical == logical_kind::duration) return duration_bytes(value);
  if (auto bytes = parse_base64(value.text)) return std::move(*bytes);
  return error{ec::invalid_record, in_quotes(value.text) + " is not base64 with padding"};
}

result<void> check_time_unit(const type& of, int64_t count, remedy_wording wording) {
  if (of.logical == logical_kind::none) return {};
  if (of.logical == logical_kind::date) return check_date_unit(count, wording);
  return (of.logical == logical_kind::time ? check_time_of_day_unit : check_timestamp_unit)(count, of.scale,
                                                                                            wording);
}

// Functions that return false have set the fault.
class encoder {
public:
  encoder(std::string& data, size_t steps_max, record_checks checks)
      : data_(data), data_end_(data.size() + output_bytes_max), steps_max_(steps_max), checks_(checks) {}

  [[nodiscard]] size_t steps() const { return steps_; }

  result<void> run(const type& root, const json_value& value, spelling spelled) {
    const auto begin = data_.size();
    if (!write(root, value, {0, spelled}) || !is_within_limits()) return fault_.to_error(checks_.faults);
    if (ambiguity_) return error{ec::invalid_record, *ambiguity_};
    // Confluent's serializers write no length if the whole schema is "bytes".
    if (root.is == kind::bytes) {
      const auto last = std::find_if(data_.begin() + static_cast<ptrdiff_t>(begin), data_.end(),
                                     [](char byte) { return static_cast<uint8_t>(byte) < 0x80; });
      data_.erase(data_.begin() + static_cast<ptrdiff_t>(begin), last + 1);
    }
    return {};
  }

private:
  struct place {
    int depth = 0;
    spelling spelled = spelling::record;

    [[nodiscard]] place inner() const { return {depth + 1, spelled}; }
  };

  // No other branch of a union is tried after this.
  bool stop(std::string reason) {
    is_stopped_ = true;
    return fault_.set(std::move(reason));
  }

  bool is_within_limits() {
    if (data_.size() > data_end_)
      return stop(joined("the record would have more than ", output_bytes_max >> 20U, " MiB"));
    return steps_ <= steps_max_
           || stop("the schema's unions and defaults take too many steps for this value");
  }

  bool mismatch(const type& of, const json_value& value) {
    return fault_.set(std::string{json_kind_names.at(static_cast<size_t>(value.is))} + " does not fit the "
                          + describe_values(of),
                      value.is == json_kind::null ? located_fault::kind::null_in_avro
                                                  : located_fault::kind::other);
  }

  bool integer(const type& of, const json_value& value, spelling spelled) {
    const bool is_time =
        value.is == json_kind::string && of.logical != logical_kind::none && spelled == spelling::record;
    const auto number = is_time ? parse_time(value.text, of) : parse_whole_number(value.text);
    if (!number) return fault_.set(number.error().message);
    if (of.is == kind::int32 && *number != static_cast<int32_t>(*number))
      return fault_.set(std::to_string(*number) + " is out of range for an int");
    if (checks_.time_units && !is_time && spelled == spelling::record)
      if (const auto checked = check_time_unit(of, *number, checks_.wording); !checked)
        return stop(checked.error().message);
    append_long(data_, *number);
    return true;
  }

  template <class Real>
  bool real(const type& of, const json_value& value) {
    const auto number = parse_real<Real>(value.text);
    if (!number) return fault_.set(in_quotes(value.text) + " is out of range for a " + of.name);
    append_little_endian(data_, *number);
    return true;
  }

  bool binary(const type& of, const json_value& value, spelling spelled) {
    const auto bytes = binary_bytes(of, value, spelled);
    if (!bytes) return fault_.set(bytes.error().message);
    steps_ += bytes->size() / 16 * (is_decimal(of.logical) ? bytes->size() / 64 : 1);
    if (of.is == kind::bytes)
      append_long(data_, std::ssize(*bytes));
    else if (bytes->size() != of.size)
      return fault_.set(joined("the ", describe(of), " has ", of.size, " bytes, not ", bytes->size()));
    data_ += *bytes;
    return true;
  }

  bool string(const type& of, const json_value& value, spelling spelled) {
    if (of.logical == logical_kind::uuid && spelled == spelling::record)
      if (const auto uuid = parse_uuid(value.text); !uuid) return fault_.set(uuid.error().message);
    append_sized(data_, value.text);
    return true;
  }

  bool symbol(const type& of, const json_value& value) {
    const auto found = of.positions.find(value.text);
    if (found == of.positions.end())
      return fault_.set("the " + describe(of) + " has no symbol " + in_quotes(value.text));
    append_long(data_, static_cast<int64_t>(found->second));
    return true;
  }

  bool member_fault(std::string_view name, std::string reason) {
    fault_.set(std::move(reason));
    return fault_.in_member(name);
  }

  bool record(const type& of, const json_value& value, place at) {
    steps_ += of.fields.size() + value.children.size();
    std::vector<const json_value*> given(of.fields.size());
    for (const auto& member : value.children) {
      const auto found = of.positions.find(member.name);
      if (found == of.positions.end()) {
        if (at.spelled == spelling::record)
          return member_fault(member.name, "the " + describe(of) + " has no such field"
                                               + suggest_name(member.name, of.field_names()));
      } else if (std::exchange(given[found->second], &member) != nullptr) {
        return member_fault(member.name, "the member is repeated");
      }
    }
    for (size_t i = 0; i < given.size(); ++i) {
      const auto& wanted = of.fields[i];
      if (given[i] == nullptr && !wanted.default_value)
        return member_fault(wanted.name, "the field is missing, and has no default");
      if (given[i] != nullptr ? write(*wanted.of, *given[i], at)
                              : write(*wanted.of, *wanted.default_value, {at.depth, spelling::field_default}))
        continue;
      if (given[i] == nullptr && at.spelled == spelling::record && !is_stopped_)
        fault_.set("the field is missing, and its default is unusable: " + fault_.to_error().message);
      return fault_.in_member(wanted.name);
    }
    return true;
  }

  bool block(const type& of, const json_value& value, place at) {
    if (!value.children.empty()) append_long(data_, std::ssize(value.children));
    std::set<std::string_view> keys;
    for (size_t i = 0; i < value.children.size(); ++i) {
      const auto& item = value.children[i];
      if (of.is == kind::map) {
        if (!keys.insert(item.name).second) return member_fault(item.name, "the member is repeated");
        append_sized(data_, item.name);
      }
      if (!write(*of.items, item, at))
        return of.is == kind::map ? fault_.in_member(item.name) : fault_.in_item(i);
    }
    data_ += '\0';
    return true;
  }

  bool branch(const type& of, size_t index, const json_value& value, place at) {
    append_long(data_, static_cast<int64_t>(index));
    return write(*of.branches[index], value, at);
  }

  // An object with one member may name its branch, as in Avro's own JSON.
  static std::optional<size_t> find_named_branch(const type& of, const json_value& value, place at) {
    if (value.is != json_kind::object || value.children.size() != 1 || at.spelled != spelling::record)
      return std::nullopt;
    const auto found = std::ranges::find(of.branches, value.children[0].name, &type::name);
    return found == of.branches.end() ? std::nullopt
                                      : std::optional{static_cast<size_t>(found - of.branches.begin())};
  }

  // Whether the value would fit; it leaves no trace.
  bool try_out(const type& of, const json_value& value, place at) {
    const auto end = data_.size();
    auto known = ambiguity_;
    const bool fits = write(of, value, at);
    data_.resize(end);
    ambiguity_ = std::move(known);
    return fits;
  }

  // Looks for another reading that is as good as this branch. A number means the same in each plain type.
  void look_for_rival(const type& of, size_t index, suits pass, const json_value& value, place at) {
    if (!checks_.constraints || at.spelled != spelling::record || ambiguity_) return;
    const auto is_plain_number = [](const type& each) {
      return each.logical == logical_kind::none
             && (each.is == kind::int32 || each.is == kind::int64 || each.is == kind::float32
                 || each.is == kind::float64);
    };
    const auto& taken = *of.branches[index];
    const auto note = [&](const type& rival) {
      ambiguity_ = joined(value.name.empty() ? "a value" : "the value of " + in_quotes(value.name),
                          " fits both ", taken.name, " and ", rival.name,
                          " of its union; name one in JSON, as in {\"", taken.name, "\":VALUE}");
    };
    if (const auto named = find_named_branch(of, value, at);
        named && try_out(*of.branches[*named], value.children[0], at.inner()))
      return note(*of.branches[*named]);
    for (const auto* other : std::span{of.branches}.subspan(index + 1)) {
      ++steps_;
      if (!is_stopped_ && suitability(*other, value, at.spelled) == pass
          && !(is_plain_number(taken) && is_plain_number(*other)) && try_out(*other, value, at))
        return note(*other);
    }
  }

  // If no branch fits, the fault is that of the one which got furthest.
  bool choice(const type& of, const json_value& value, place at) {
    if (const auto known = chosen_.find({&of, &value}); known != chosen_.end())
      return branch(of, known->second, value, at);
    const auto begin = data_.size();
    const auto earlier_ambiguity = ambiguity_;
    const auto start_over = [&] {
      data_.resize(begin);
      ambiguity_ = earlier_ambiguity;
    };
    std::optional<value_fault> furthest;
    size_t taken = 0;
    bool fits = false;
    for (const auto pass : {suits::exactly, suits::without_loss, suits::converted})
      for (size_t i = 0; i < of.branches.size() && !fits; ++i) {
        ++steps_;
        if (suitability(*of.branches[i], value, at.spelled) != pass) continue;
        start_over();
        fits = branch(of, i, value, at);
        if (fits) look_for_rival(of, i, pass, value, at);
        if (is_stopped_) return false;
        if (!fits && furthest && fault_.depth() <= furthest->depth()) continue;
        taken = i;
        if (!fits) furthest = fault_;
      }
    if (const auto named = fits ? std::nullopt : find_named_branch(of, value, at)) {
      start_over();
      return branch(of, *named, value.children[0], at.inner()) || fault_.in_member(value.children[0].name);
    }
    if (!furthest) return fits || mismatch(of, value);
    if (!value.children.empty() && !(fits && ambiguity_)) chosen_[{&of, &value}] = taken;
    if (!fits) fault_ = std::move(*furthest);
    return fits;
  }

  bool write(const type& of, const json_value& value, place at) {
    steps_ += 1 + (value.text.size() + value.name.size()) / 16;
    if (!is_within_limits()) return false;
    const bool is_real = of.is == kind::float32 || of.is == kind::float64;
    if (!(is_real && value.is == json_kind::number) && suitability(of, value, at.spelled) == suits::no)
      return mismatch(of, value);
    if ((value.is >= json_kind::array || of.logical == logical_kind::duration) && at.depth == nesting_max)
      return stop(joined("with its defaults, the value is nested more than ", nesting_max, " levels deep"));
    switch (of.is) {
    case kind::null:
      return true;
    case kind::boolean:
      data_ += value.text == "true" ? '\1' : '\0';
      return true;
    case kind::int32:
    case kind::int64:
      return integer(of, value, at.spelled);
    case kind::float32:
      return real<float>(of, value);
    case kind::float64:
      return real<double>(of, value);
    case kind::bytes:
    case kind::fixed:
      return binary(of, value, at.spelled);
    case kind::string:
      return string(of, value, at.spelled);
    case kind::enumeration:
      return symbol(of, value);
    case kind::record:
      return record(of, value, at.inner());
    case kind::array:
    case kind::map:
      return block(of, value, at.inner());
    case kind::choice:
      break;
    }
    return choice(of, value, at);
  }

  std::string& data_;
  size_t data_end_, steps_max_, steps_ = 0;
  record_checks checks_;
  bool is_stopped_ = false;
  value_fault fault_;
  std::optional<std::string> ambiguity_; // in the data so far; an outer union may still drop that
  // An outer union's next branch meets the same values again. Searching anew would take exponential time.
  std::map<std::pair<const type*, const json_value*>, size_t> chosen_;
};

} // namespace

result<void> encode(const type& root, std::string_view json, std::string& data, record_checks checks) {
  PESSOA_TRY(const auto value, parse_json_value(json));
  return encoder{data, steps_base + steps_per_byte * json.size(), checks}.run(root, value, spelling::record);
}

result<void> encode_default(const field& of, std::string& data, size_t& steps_left) {
  encoder writer{data, steps_left, {}};
  auto done = writer.run(*of.of, of.default_value.value(), spelling::field_default);
  steps_left -= std::min(steps_left, writer.steps());
  return done;
}

} // namespace pessoa::registry::avro
