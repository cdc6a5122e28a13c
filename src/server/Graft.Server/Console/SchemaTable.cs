using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// A table or view. The columns, keys and indexes are references into the rows of the schema query's result.
/// </summary>
/// <param name="row">The name, the type, and the WITHOUT ROWID and STRICT flags, in that order.</param>
internal sealed class SchemaTable(ReadOnlySpan<SqlValue> row)
{
    internal string Name { get; } = row[0].Text;

    internal string Type { get; } = row[1].Text;

    internal bool HasNoRowId { get; } = row[2].Integer != 0;

    internal bool IsStrict { get; } = row[3].Integer != 0;

    /// <summary>The CREATE statement, or NULL if hidden from the caller.</summary>
    internal SqlValue Sql { get; set; } = SqlValue.Null;

    internal SchemaRows Columns { get; set; }

    internal SchemaRows Keys { get; set; }

    internal SchemaRows Indexes { get; set; }

    /// <summary>The name and SQL text of each trigger.</summary>
    internal List<(SqlValue Name, SqlValue Sql)> Triggers { get; } = [];

    /// <summary>The exact or estimated row count, or null if unknown.</summary>
    internal long? RowCount { get; set; }

    internal bool IsCounted { get; set; }

    internal long? Bytes { get; set; }
}
