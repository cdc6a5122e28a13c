using System.Globalization;

namespace Graft.Sqlite;

/// <summary>Numbers a statement's parameters as SQLite does (https://sqlite.org/lang_expr.html#varparam).</summary>
internal sealed class ParameterNumbers
{
    // SQLITE_MAX_VARIABLE_NUMBER. SQLite itself rejects higher numbers.
    private const int NumberMax = 32766;

    private readonly Dictionary<string, int> _names = new(StringComparer.Ordinal);
    private Dictionary<int, string>? _numbered;

    /// <summary>The highest parameter number.</summary>
    internal int Count { get; private set; }

    /// <summary>Maps parameter names, including their prefix character, to parameter numbers.</summary>
    internal IReadOnlyDictionary<string, int> Names => _names;

    /// <summary>Returns the first spelling of a numbered parameter, such as <c>?1</c>, or null.</summary>
    internal string? FindNumbered(int number) => _numbered?.GetValueOrDefault(number);

    /// <summary>Adds the statement's next parameter token.</summary>
    /// <returns>Whether the token is a name that hasn't occurred before. Its number is <see cref="Count"/>.</returns>
    internal bool Add(ReadOnlySpan<byte> parameter)
    {
        if (parameter is not [(byte)'?', .. var digits])
        {
            bool isNew = _names.TryAdd(NameText.Of(parameter), Count + 1);
            Count += isNew ? 1 : 0;
            return isNew;
        }

        int number =
            digits.IsEmpty ? Count + 1
            : int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int explicitNumber)
            && explicitNumber <= NumberMax
                ? explicitNumber
            : 0;
        Count = Math.Max(Count, number);
        if (!digits.IsEmpty)
        {
            (_numbered ??= []).TryAdd(number, NameText.Of(parameter));
        }

        return false;
    }
}
