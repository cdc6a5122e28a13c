using System.Globalization;

namespace Graft.Coordination;

/// <summary>Converts keys to and from strings.</summary>
internal static class KeyText<TKey>
    where TKey : IParsable<TKey>
{
    /// <exception cref="ArgumentException">
    /// The key's string form is empty or too long, or parses to a different key.
    /// </exception>
    internal static string Write(TKey key)
    {
        ArgumentNullException.ThrowIfNull(key);
        if (key is string given)
        {
            ArgumentException.ThrowIfNullOrEmpty(given, nameof(key));
            MapStore.CheckKey(given);
            return given;
        }

        // Use the round-trip format, because the default omits fractional seconds.
        string? format = key is DateTime or DateTimeOffset or DateOnly or TimeOnly ? "O" : null;
        string text = (
            key is IFormattable formattable
                ? formattable.ToString(format, CultureInfo.InvariantCulture)
                : key.ToString()
        ) ?? "";
        if (text.Length == 0 || !TKey.TryParse(text, CultureInfo.InvariantCulture, out TKey? read) || !key.Equals(read))
        {
            throw new ArgumentException(
                $"This {typeof(TKey).Name} can't be used as a key, because its string form '{text}' is empty or "
                    + $"doesn't parse back to the same value. ToString and TryParse must round-trip.",
                nameof(key)
            );
        }

        MapStore.CheckKey(text);
        return text;
    }

    internal static TKey Read(string text) => text is TKey same ? same : TKey.Parse(text, CultureInfo.InvariantCulture);
}
