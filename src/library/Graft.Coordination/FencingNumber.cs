using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Graft.Coordination;

/// <summary>
/// A fencing token: a number that increases with each new lock holder and each new leader. The protected resource
/// checks the token, and rejects requests with an older one.
/// </summary>
/// <remarks>
/// A paused process may briefly continue after another has replaced it. So send the token with each change, and store
/// the highest one with the data: <c>UPDATE invoice SET state = @state, fence = @fence WHERE id = @id AND fence &lt;=
/// @fence</c>. A cluster never issues the same token twice for one lock, semaphore slot or leader service, even after
/// recovery from a lost quorum, unless that recovery warns that log indexes will be reused. A cluster that is
/// bootstrapped later starts with higher tokens.
/// </remarks>
/// <param name="Value">
/// A positive value that is exactly representable in a <c>BIGINT</c> and in a JavaScript number.
/// </param>
public readonly record struct FencingNumber(long Value) : IComparable<FencingNumber>
{
    public static bool operator <(FencingNumber left, FencingNumber right) => left.Value < right.Value;

    public static bool operator >(FencingNumber left, FencingNumber right) => left.Value > right.Value;

    public static bool operator <=(FencingNumber left, FencingNumber right) => left.Value <= right.Value;

    public static bool operator >=(FencingNumber left, FencingNumber right) => left.Value >= right.Value;

    /// <summary>Parses the output of <see cref="ToString"/>.</summary>
    /// <param name="text">Digits only. Leading zeros are optional.</param>
    /// <exception cref="FormatException">The string is not a valid fencing token.</exception>
    public static FencingNumber Parse([NotNull] string? text) =>
        TryParse(text, out FencingNumber number)
            ? number
            : throw new FormatException($"'{text}' is not a valid fencing token. It must consist of 1 to 19 digits.");

    /// <summary>Tries to parse the output of <see cref="ToString"/>.</summary>
    /// <param name="text">Digits only. Leading zeros are optional.</param>
    /// <param name="number">The token, or zero if parsing fails.</param>
    public static bool TryParse([NotNullWhen(true)] string? text, out FencingNumber number)
    {
        bool isValid = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long value);
        number = new FencingNumber(value);
        return isValid;
    }

    public int CompareTo(FencingNumber other) => Value.CompareTo(other.Value);

    /// <summary>Formats the token as 19 digits, so that the strings sort in numeric order.</summary>
    public override string ToString() => Value.ToString("D19", CultureInfo.InvariantCulture);
}
