// Turns keys, values and state into bytes and back. Strings stay as they are; every other type is JSON, by nlohmann's
// to_json() and from_json(), or faster by flat_json.hpp. Specialise codec<T> for another format:
//
//   template <> struct pessoa::streams::codec<point> {
//     static constexpr int version = 2;             // optional; state of another version is refused
//     static std::string encode(const point&);
//     static point decode(std::string_view);        // throws for a bad record
//   };
//
// Equal keys must have equal bytes.
#pragma once

#include "pessoa/streams/flat_json.hpp"

#include <charconv>
#include <concepts>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

namespace pessoa::streams {

template <class T>
struct codec {
  static std::string encode(const T& value) { return nlohmann::json(value).dump(); }
  static T decode(std::string_view bytes) { return nlohmann::json::parse(bytes).template get<T>(); }
};

template <class T>
concept flat_json = requires(T& value) {
  pessoa_flat_fields(value);
};

template <flat_json T>
struct codec<T> {
  static std::string encode(const T& value) {
    return detail::write_flat_json(pessoa_flat_fields(const_cast<T&>(value)));
  }
  static T decode(std::string_view bytes) {
    T value{};
    detail::read_flat_json(bytes, pessoa_flat_fields(value));
    return value;
  }
};

template <>
struct codec<std::string> {
  static const std::string& encode(const std::string& value) { return value; }
  static std::string decode(std::string_view bytes) { return std::string{bytes}; }
};

// A fraction or a number out of range is refused, not rounded.
template <std::integral T>
requires(!std::same_as<T, bool>) struct codec<T> {
  static std::string encode(T value) { return std::to_string(value); }
  static T decode(std::string_view bytes) {
    T value{};
    const auto [end, failed] = std::from_chars(bytes.data(), bytes.data() + bytes.size(), value);
    if (failed != std::errc{} || end != bytes.data() + bytes.size())
      throw std::invalid_argument{"expected an integer"};
    return value;
  }
};

// The result of a window: [start, end), or [start, end] for a session. Milliseconds since 1970.
template <class T>
struct windowed {
  int64_t start = 0;
  int64_t end = 0;
  T value{};
  friend bool operator==(const windowed&, const windowed&) = default;
};

template <class T>
void to_json(nlohmann::json& out, const windowed<T>& result) {
  out = {{"start", result.start}, {"end", result.end}, {"value", result.value}};
}

template <class T>
void from_json(const nlohmann::json& in, windowed<T>& result) {
  in.at("start").get_to(result.start);
  in.at("end").get_to(result.end);
  in.at("value").get_to(result.value);
}

template <class T>
struct codec<windowed<T>> {
  static std::string encode(const windowed<T>& result) {
    auto out = "{\"start\":" + std::to_string(result.start) + ",\"end\":" + std::to_string(result.end)
               + ",\"value\":";
    if constexpr (std::integral<T>)
      out += codec<T>::encode(result.value);
    else
      out += nlohmann::json(result.value).dump();
    return out += '}';
  }
  static windowed<T> decode(std::string_view bytes) {
    return nlohmann::json::parse(bytes).get<windowed<T>>();
  }
};

} // namespace pessoa::streams
