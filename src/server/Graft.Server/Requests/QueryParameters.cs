using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Unicode;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>A request's query string, parsed with the <see cref="OptionTable"/> of its route.</summary>
/// <remarks>
/// Parsing records the first error in <see cref="Refusal"/> and continues, because the valid options select the
/// database that authenticates the caller, and an error before the login would reveal that the route exists. Reading an
/// option that the table lacks is a bug, and throws <see cref="InvalidOperationException"/>.
/// </remarks>
internal sealed class QueryParameters
{
    private static readonly TimeSpan DurationMax = TimeSpan.FromDays(30);

    private readonly OptionTable _table;
    private readonly string?[] _values;
    private Dictionary<int, List<string>>? _lists;
    private ulong _read;

    private QueryParameters(OptionTable table, bool isEmpty) =>
        (_table, _values) = (table, isEmpty ? [] : new string?[table.Options.Length]);

    /// <summary>The first error in the query string. No handler may run unless this is null.</summary>
    internal RequestRefusedException? Refusal { get; private set; }

    /// <summary>All values of the parameter <c>database</c>, in any of its spellings.</summary>
    internal IReadOnlyList<string> Databases => All(DatabaseSelector.Parameter);

    /// <summary>Whether the route has the option <c>dry_run</c>, and the request uses it.</summary>
    internal bool IsDryRun => FindIfDeclared("dry_run") is not null;

    /// <summary>The options read so far. Tests use this to find an option that a handler ignores.</summary>
    internal IEnumerable<QueryOption> Read => _table.Options.Where((_, position) => (_read & (1UL << position)) != 0);

    /// <summary>Parses a query string, with or without the leading question mark.</summary>
    internal static QueryParameters Parse(string? query, OptionTable table)
    {
        ReadOnlySpan<char> text = query.AsSpan().TrimStart('?');
        var parameters = new QueryParameters(table, text.IsEmpty);
        foreach (Range part in text.Split('&'))
        {
            if (!text[part].IsEmpty)
            {
                parameters.Add(text[part]);
            }
        }

        parameters.CheckRules();
        return parameters;
    }

    internal static long? ParseCount(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long count) ? count : null;

    /// <summary>Returns whether a flag is on, or whether another option is present.</summary>
    internal bool Has(string name) => Find(name) is not null;

    /// <summary>Returns an option's normalized value, or null if the option is absent or off.</summary>
    internal string? Find(string name) => ValueAt(Use(name));

    /// <summary>Like <see cref="Find"/>, for code that also runs on routes without the option.</summary>
    internal string? FindIfDeclared(string name) => _table.PositionOf(name) < 0 ? null : Find(name);

    /// <summary>Returns all values of an <see cref="OptionKind.List"/>.</summary>
    internal IReadOnlyList<string> All(string name)
    {
        int position = Use(name);
        return _lists?.GetValueOrDefault(position) ?? (IReadOnlyList<string>)[];
    }

    /// <summary>Returns the time for which a write asks to keep other writes waiting; zero if absent.</summary>
    /// <exception cref="RequestRefusedException">The value is invalid.</exception>
    internal TimeSpan TimeLimit() =>
        !Has("time_limit") ? TimeSpan.Zero
        : FindIfDeclared("step_budget") is not null
            ? throw new RequestRefusedException("use either time_limit or step_budget, not both")
        : Duration("time_limit") is var limit && limit > TimeSpan.Zero && limit <= WriteAllowance.TimeMax ? limit
        : throw new RequestRefusedException("time_limit must be positive and at most 1h");

    /// <summary>Returns a duration, capped at one month to stay within timer limits, or zero if it is absent.</summary>
    internal TimeSpan Duration(string name) =>
        Find(name) is not { } text || !GoDuration.TryParse(text, out TimeSpan duration) ? TimeSpan.Zero
        : duration < DurationMax ? duration
        : DurationMax;

    /// <summary>Returns a count, or null if it is absent or is the position <c>now</c>.</summary>
    internal long? Count(string name) => Find(name) is { } text ? ParseCount(text) : null;

    /// <summary>Returns the index that a read must include, or null if there is none.</summary>
    internal DatabaseIndex? MinIndex() => FindIfDeclared("min_index") is { } text ? DatabaseIndex.Parse(text) : null;

    private int Use(string name)
    {
        int position = _table.PositionOf(name);
        if (position < 0)
        {
            throw new InvalidOperationException($"The route reads the option '{name}', which its table lacks.");
        }

        _read |= 1UL << position;
        return position;
    }

    private string? ValueAt(int position) =>
        position < 0 || position >= _values.Length ? null
        : _values[position] == QueryOption.Off && _table.Options[position].Kind == OptionKind.Flag ? null
        : _values[position];

    private void Add(ReadOnlySpan<char> part)
    {
        if (part.Contains(';'))
        {
            Refusal ??= new("invalid semicolon separator in query");
            return;
        }

        int equals = part.IndexOf('=');
        if (
            Unescape((equals < 0 ? part : part[..equals]).ToString()) is not { } name
            || Unescape(equals < 0 ? "" : part[(equals + 1)..].ToString()) is not { } text
        )
        {
            return;
        }

        int position = _table.Recognize(name);
        if (position < 0)
        {
            Refusal ??= new(_table.DescribeUnknown(name));
            return;
        }

        QueryOption option = _table.Options[position];
        if (option.Normalize(text) is not { } value)
        {
            Refusal ??= new(option.DescribeInvalid(text));
            return;
        }

        _values[position] ??= value;
        if (option.Kind == OptionKind.List)
        {
            (CollectionsMarshal.GetValueRefOrAddDefault(_lists ??= [], position, out _) ??= []).Add(value);
        }
        else if (_values[position] != value)
        {
            Refusal ??= new($"{option.Name} is repeated with different values; send it once");
        }
    }

    private void CheckRules()
    {
        for (int i = 0; i < _values.Length; i++)
        {
            if (
                ValueAt(i) is not null
                && _table.Options[i].Rule is { } rule
                && !rule.Allows(ValueAt(_table.PositionOf(rule.Other)))
            )
            {
                Refusal ??= new($"{_table.Options[i].Name} {rule.Text.Replace("`", "", StringComparison.Ordinal)}");
            }
        }
    }

    // Returns null after an error.
    private string? Unescape(string text)
    {
        if (!text.AsSpan().ContainsAny('%', '+'))
        {
            return text;
        }

        byte[] bytes = new byte[Encoding.UTF8.GetByteCount(text)];
        int length = 0;
        byte[] source = Encoding.UTF8.GetBytes(text);
        for (int i = 0; i < source.Length; i++)
        {
            if (source[i] != '%')
            {
                bytes[length++] = source[i] == '+' ? (byte)' ' : source[i];
                continue;
            }

            if (
                i + 2 >= source.Length
                || !byte.TryParse(
                    source.AsSpan(i + 1, 2),
                    NumberStyles.AllowHexSpecifier,
                    CultureInfo.InvariantCulture,
                    out byte value
                )
            )
            {
                string escape = Encoding.UTF8.GetString(source.AsSpan(i, Math.Min(3, source.Length - i)));
                Refusal ??= new($"invalid URL escape \"{escape}\"");
                return null;
            }

            bytes[length++] = value;
            i += 2;
        }

        if (!Utf8.IsValid(bytes.AsSpan(0, length)))
        {
            Refusal ??= new("the query string contains escapes that aren't valid UTF-8");
            return null;
        }

        return Encoding.UTF8.GetString(bytes.AsSpan(0, length));
    }
}
