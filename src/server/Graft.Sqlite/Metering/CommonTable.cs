namespace Graft.Sqlite;

/// <summary>A common table expression in an SQL text.</summary>
/// <param name="Scope">The enclosing WITH clause, whose tables the expression may reference.</param>
/// <param name="Columns">The column names; empty if there is no column list.</param>
/// <param name="Body">The index of the parenthesis that opens the SELECT.</param>
internal sealed record CommonTable(CommonTables Scope, IReadOnlyList<byte[]> Columns, int Body)
{
    /// <summary>
    /// The cached cost in a context where no surrounding name expands to more than one word (token); null if not yet
    /// computed.
    /// </summary>
    internal Relation? Known { get; set; }

    /// <summary>
    /// Whether the expression is currently being measured, in which case a reference to it is recursive.
    /// </summary>
    internal bool IsOpen { get; set; }
}

/// <summary>The common table expressions of a WITH clause.</summary>
/// <param name="outer">The expressions of the enclosing WITH clause. An inner name hides an outer one.</param>
/// <param name="comparer">Compares table names.</param>
internal sealed class CommonTables(CommonTables? outer, NameComparer comparer)
{
    internal CommonTables? Outer { get; } = outer;

    internal Dictionary<byte[], CommonTable> ByName { get; } = new(comparer);
}
