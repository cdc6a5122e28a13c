using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// The time zone that SQL uses for local time (<c>'localtime'</c> and <c>'utc'</c>), stored as a table of UTC offsets
/// that is identical on every node. The cluster replicates the table rather than the name, so nodes never consult their
/// own time zone data.
/// </summary>
/// <remarks>
/// The table covers 1970 to early 2038. SQLite needs no other times, because it maps other years to one from 1997 to
/// 2003 (<c>toLocaltime</c> in date.c, and https://sqlite.org/lang_datefunc.html).
/// </remarks>
public sealed class SqlTimeZone
{
    /// <summary>The last second that the table covers: 2038-01-19 03:14:07.</summary>
    internal const long LastSecond = int.MaxValue;

    private const int NameLengthMax = 100;
    private const int TextLengthMax = 32 * 1024;

    // No real time zone has ever been further from UTC, and POSIX allows no more.
    private const int OffsetMax = 25 * 3600;

    // The Unix time from which each offset applies. The first is 0.
    private readonly long[] _since;
    private readonly int[] _offsets;

    private SqlTimeZone(string name, long[] since, int[] offsets) => (Name, _since, _offsets) = (name, since, offsets);

    /// <summary>UTC, the default time zone of a cluster.</summary>
    public static SqlTimeZone Utc { get; } = new("UTC", [0], [0]);

    /// <summary>The time zone's name, such as <c>Europe/Berlin</c>.</summary>
    public string Name { get; }

    /// <summary>Looks up a time zone by name, or parses an offset or rule.</summary>
    /// <remarks>Uses this machine's tzdata, or a bundled copy on Windows and wherever the name is missing.</remarks>
    /// <param name="text">
    /// A name such as <c>Europe/Berlin</c>, a UTC offset such as <c>+05:30</c>, or a POSIX TZ rule such as
    /// <c>CET-1CEST,M3.5.0,M10.5.0/3</c>.
    /// </param>
    /// <exception cref="ArgumentException">
    /// The string is none of these. The message describes the expected format.
    /// </exception>
    public static SqlTimeZone Find(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return TimeZoneSearch.Find(text);
    }

    /// <inheritdoc/>
    public override string ToString() => Name;

    /// <summary>Returns the offset of local time from UTC at a given time.</summary>
    /// <param name="time">The point in time.</param>
    public TimeSpan OffsetAt(DateTimeOffset time) => TimeSpan.FromSeconds(OffsetAt(time.ToUnixTimeSeconds()));

    /// <summary>Returns the UTC offset in seconds at a Unix time.</summary>
    internal int OffsetAt(long second)
    {
        int found = Array.BinarySearch(_since, second);
        return _offsets[found >= 0 ? found : Math.Max(0, ~found - 1)];
    }

    /// <summary>Creates a time zone from a list of transitions.</summary>
    /// <param name="name">The display name.</param>
    /// <param name="first">The offset at the start of 1970, in seconds.</param>
    /// <param name="changes">The transitions in order, each a Unix time and the new offset.</param>
    internal static SqlTimeZone Of(string name, int first, IEnumerable<(long Since, int Offset)> changes)
    {
        List<long> since = [0];
        List<int> offsets = [first];
        foreach ((long at, int offset) in changes.Where(static change => change.Since is > 0 and <= LastSecond))
        {
            if (offset != offsets[^1])
            {
                since.Add(at);
                offsets.Add(offset);
            }
        }

        return new SqlTimeZone(name, [.. since], [.. offsets]);
    }

    /// <summary>
    /// Serializes the time zone for the log and the database: the name, the first offset, and each transition as
    /// <c>SECOND:OFFSET</c>.
    /// </summary>
    internal string ToText()
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"{Name} {_offsets[0]}");
        for (int i = 1; i < _since.Length; i++)
        {
            text.Append(CultureInfo.InvariantCulture, $" {_since[i]}:{_offsets[i]}");
        }

        return text.ToString();
    }

    /// <summary>
    /// Parses the output of <see cref="ToText"/>. The input may come from any client, so all nodes must validate it
    /// identically.
    /// </summary>
    /// <exception cref="SqlFormatException">The string is malformed.</exception>
    internal static SqlTimeZone Parse(string text)
    {
        string[] parts = text.Length <= TextLengthMax ? text.Split(' ') : [];
        if (parts.Length < 2 || !IsName(parts[0]) || !TryReadOffset(parts[1], out int offset))
        {
            throw new SqlFormatException("Expected a time zone: a name, and seconds ahead of UTC.");
        }

        long[] since = new long[parts.Length - 1];
        int[] offsets = new int[parts.Length - 1];
        offsets[0] = offset;
        for (int i = 1; i < since.Length; i++)
        {
            string[] change = parts[i + 1].Split(':');
            if (
                change.Length != 2
                || !long.TryParse(change[0], NumberStyles.None, CultureInfo.InvariantCulture, out since[i])
                || since[i] <= since[i - 1]
                || since[i] > LastSecond
                || !TryReadOffset(change[1], out offsets[i])
            )
            {
                throw new SqlFormatException(
                    $"Expected a later time and an offset in the table of a time zone, found '{parts[i + 1]}'."
                );
            }
        }

        return new SqlTimeZone(parts[0], since, offsets);
    }

    /// <summary>
    /// Whether a string is a valid name. Names appear in lists, in JSON, and in a space-separated format.
    /// </summary>
    internal static bool IsName(string text) =>
        text.Length is > 0 and <= NameLengthMax && text.All(static letter => letter is > ' ' and <= '~');

    private static bool TryReadOffset(string text, out int offset) =>
        int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out offset)
        && Math.Abs((long)offset) <= OffsetMax;
}
