using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// The classification of a statement by its leading tokens, which determines where the statement runs.
/// </summary>
/// <param name="Kind">The kind of statement.</param>
/// <param name="Keyword">The first token in upper case, or empty if the text contains no statement.</param>
internal sealed record StatementInfo(StatementKind Kind, string Keyword)
{
    private const int KeywordBytesMax = 32;

    /// <summary>
    /// The name of the savepoint, the case-folded name of the pragma, or the offending token of a malformed statement.
    /// </summary>
    internal string Name { get; private init; } = "";

    /// <summary>The mode of a <c>BEGIN</c> statement.</summary>
    internal TransactionMode Mode { get; private init; }

    /// <summary>Whether the statement inserts, updates or deletes rows, and so sets <c>changes()</c>.</summary>
    internal bool ChangesRows { get; private init; }

    /// <summary>Whether the statement inserts rows, and so sets <c>last_insert_rowid()</c>.</summary>
    internal bool InsertsRows { get; private init; }

    /// <summary>Whether the statement creates a temporary table, view or trigger.</summary>
    internal bool CreatesTemporary { get; private init; }

    /// <summary>Whether anything follows the name of a pragma.</summary>
    internal bool HasArgument { get; private init; }

    /// <summary>The argument of a pragma, if it is a boolean (https://sqlite.org/pragma.html#syntax).</summary>
    internal bool? Switch { get; private init; }

    /// <summary>Whether the statement begins or ends a transaction or savepoint.</summary>
    internal bool IsControl => Kind >= StatementKind.Begin;

    /// <summary>Whether the statement is of a kind that modifies the database.</summary>
    internal bool Writes =>
        Kind is StatementKind.Write or StatementKind.Vacuum
        || (HasArgument && Name is "user_version" or "application_id");

    /// <summary>The value that the statement assigns to <c>PRAGMA foreign_keys</c>, if any.</summary>
    internal bool? ForeignKeys => Name == "foreign_keys" ? Switch : null;

    /// <summary>Classifies the first statement of a text.</summary>
    internal static StatementInfo Of(string sql) => Of(Encoding.UTF8.GetBytes(sql));

    /// <inheritdoc cref="Of(string)"/>
    internal static StatementInfo Of(ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlCursor(sql);
        tokens.NextStatement();
        string keyword = Encoding
            .UTF8.GetString(tokens.Text[..Math.Min(tokens.Text.Length, KeywordBytesMax)])
            .ToUpperInvariant();
        tokens.Next();
        return keyword switch
        {
            "SELECT" or "VALUES" or "EXPLAIN" => new(StatementKind.Read, keyword),
            "INSERT" or "REPLACE" => new(StatementKind.Write, keyword) { ChangesRows = true, InsertsRows = true },
            "UPDATE" or "DELETE" => new(StatementKind.Write, keyword) { ChangesRows = true },
            "WITH" => ReadWith(tokens),
            "PRAGMA" => ReadPragma(tokens),
            "VACUUM" => new(StatementKind.Vacuum, keyword),
            "BEGIN" or "COMMIT" or "END" or "ROLLBACK" or "SAVEPOINT" or "RELEASE" => ReadControl(tokens, keyword),
            _ => new(StatementKind.Write, keyword)
            {
                CreatesTemporary = TemporaryStatements.CreatedName(sql) is not null,
            },
        };
    }

    // Matches INTO rather than REPLACE, which can also be the name of a table expression.
    private static StatementInfo ReadWith(SqlCursor tokens)
    {
        while (tokens.Next() && !(tokens.Depth == 0 && (tokens.Is("SELECT"u8) || tokens.Is("VALUES"u8))))
        {
            if (tokens.Depth == 0 && (tokens.Is("INTO"u8) || tokens.Is("UPDATE"u8) || tokens.Is("DELETE"u8)))
            {
                return new(StatementKind.Write, "WITH") { ChangesRows = true, InsertsRows = tokens.Is("INTO"u8) };
            }
        }

        return new(StatementKind.Read, "WITH");
    }

    private static StatementInfo ReadPragma(SqlCursor tokens)
    {
        string name = NameText.Fold(tokens.Name);
        tokens.Next();
        if (name is "main" or "temp" && tokens.Skip("."u8))
        {
            name = NameText.Fold(tokens.Name);
            tokens.Next();
        }

        bool hasArgument = tokens.Kind != SqlTokenKind.Semicolon;
        bool? value = null;
        if (tokens.Skip("="u8) || tokens.Skip("=="u8) || tokens.Skip("("u8))
        {
            value = NameText.Fold(tokens.Name) switch
            {
                "1" or "on" or "yes" or "true" => true,
                "0" or "off" or "no" or "false" => false,
                _ => null,
            };
            tokens.Next();
            tokens.Skip(")"u8);
        }

        return new(StatementKind.Pragma, "PRAGMA")
        {
            Name = name,
            HasArgument = hasArgument,
            Switch = tokens is { Kind: SqlTokenKind.Semicolon, Depth: 0 } ? value : null,
        };
    }

    // https://sqlite.org/lang_transaction.html and https://sqlite.org/lang_savepoint.html
    private static StatementInfo ReadControl(SqlCursor tokens, string keyword)
    {
        TransactionMode mode =
            keyword != "BEGIN" || tokens.Skip("DEFERRED"u8) ? TransactionMode.Deferred
            : tokens.Skip("IMMEDIATE"u8) || tokens.Skip("EXCLUSIVE"u8) ? TransactionMode.Immediate
            : tokens.Skip("CONCURRENT"u8) ? TransactionMode.Concurrent
            : tokens.Skip("READONLY"u8) ? TransactionMode.ReadOnly
            : TransactionMode.Deferred;
        if (keyword is not ("SAVEPOINT" or "RELEASE") && tokens.Skip("TRANSACTION"u8))
        {
            // SQLite ignores a name here. libSQL clients send BEGIN TRANSACTION READONLY.
            mode = tokens.Is("READONLY"u8) ? TransactionMode.ReadOnly : mode;
            if (tokens.IsName && !tokens.Is("TO"u8))
            {
                tokens.Next();
            }
        }

        StatementKind kind = keyword switch
        {
            "BEGIN" => StatementKind.Begin,
            "SAVEPOINT" => StatementKind.Savepoint,
            "RELEASE" => StatementKind.Release,
            "ROLLBACK" => tokens.Skip("TO"u8) ? StatementKind.RollbackTo : StatementKind.Rollback,
            _ => StatementKind.Commit,
        };
        if (kind is StatementKind.Release or StatementKind.RollbackTo)
        {
            tokens.Skip("SAVEPOINT"u8);
        }

        string? name = kind < StatementKind.Savepoint ? "" : null;
        if (name is null && tokens.IsName)
        {
            name = tokens.Name;
            tokens.Next();
        }

        return name is not null && tokens.Kind == SqlTokenKind.Semicolon
            ? new(kind, keyword) { Name = name, Mode = mode }
            : new(StatementKind.Malformed, keyword) { Name = NameText.Of(tokens.Text) };
    }
}
