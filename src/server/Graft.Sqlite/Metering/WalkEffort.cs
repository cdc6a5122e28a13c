namespace Graft.Sqlite;

/// <summary>Counts and limits the work that <see cref="ExpansionWalk"/> itself does for one statement.</summary>
/// <remarks>
/// Some statements make the walk quadratic, for example many references to a very wide common table expression. Work
/// beyond a linear allowance is charged to the step budget, and the walk stops at a fixed limit. One unit is about one
/// token or one dictionary lookup. The default value counts without a limit, as rule sets 1 to 3 require.
/// </remarks>
/// <param name="tokens">The statement.</param>
internal struct WalkEffort(SqlTokens tokens)
{
    private const long FreePerStatement = 50_000;
    private const long FreePerToken = 64;
    private const long ChargedMax = 8_000_000;
    private const int UnitsPerStep = 8;
    private const int BytesPerUnit = 32;

    private readonly long? _allowance = FreePerStatement + (FreePerToken * (tokens.Count + OfName(tokens.Length)));
    private long _used;

    /// <summary>Whether the walk must stop. The statement is then rejected as too expensive.</summary>
    internal readonly bool IsExhausted => Charged > ChargedMax;

    /// <summary>The steps to charge for the work beyond the allowance.</summary>
    internal readonly long Steps => Charged / UnitsPerStep;

    private readonly long Charged => _allowance is { } free ? Math.Max(0, _used - free) : 0;

    /// <summary>The work of copying or looking up a name of this length.</summary>
    internal static long OfName(int bytes) => 1 + (bytes / BytesPerUnit);

    internal void Add(long units) => _used += units;

    internal void AddName(int bytes) => _used += OfName(bytes);
}
