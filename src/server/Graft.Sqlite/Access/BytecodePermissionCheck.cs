using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Checks a statement against an account's permissions, using both the authorizer callbacks and the tables that the
/// compiled statement opens.
/// </summary>
/// <remarks>
/// <para>
/// Views and triggers run with their own privileges: permission to read a view, or to write a table, covers everything
/// that the view reads or the table's triggers do. The statement's own foreign key checks and cascades do need
/// permission on the other table, because SQLite reports them as accesses of the statement itself (rule T6 in
/// docs/internals/security.md).
/// </para>
/// <para>
/// SQLite reports which view or trigger reads a table, but not reliably: the names of common table expressions are
/// reported in the same way, and so is the name of a view that is the target of an UPDATE or DELETE. However, a
/// statement can read a table directly only by naming it. So where SQLite's report may be wrong, the account needs
/// permission for any table that the SQL text names.
/// </para>
/// <para>
/// The statement must be compiled without flattening views (<see cref="SqliteConnection.KeepsViewsApart"/>). Otherwise
/// SQLite attributes some of a view's tables to the statement itself and does not report the view at all.
/// </para>
/// </remarks>
/// <param name="account">The account that sent the statements; null if the account no longer exists.</param>
/// <param name="name">The account's name.</param>
/// <param name="isQuery">Whether the statements are queries, in which no account may write.</param>
internal sealed class BytecodePermissionCheck(Account? account, string name, bool isQuery)
    : StatementRights(account, name, isQuery)
{
    private readonly SortedSet<string> _readWithin = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _readByTriggers = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _written = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _writtenWithin = new(StringComparer.Ordinal);
    private readonly HashSet<string> _mentioned = new(StringComparer.Ordinal);
    private SchemaNames _names = SchemaNames.Empty;
    private bool _changes;
    private bool _isExplained;
    private bool _isAuthorized;
    private int _selects;

    /// <summary>
    /// Whether a view reads a table that the account may not read directly. If so, the account's own predicates must
    /// see only the view's output.
    /// </summary>
    internal bool ReadsHidden { get; private set; }

    /// <summary>Whether the statement writes a table that the account may not read.</summary>
    internal bool WritesHidden { get; set; }

    /// <summary>
    /// Whether the statement contains views, common table expressions or subqueries, for which SQLite finds better
    /// plans if it may flatten them.
    /// </summary>
    internal bool HasParts => _selects > 1;

    /// <summary>The number of statements that have been checked.</summary>
    internal long Checks { get; private set; }

    /// <summary>Resets the state before a statement is prepared.</summary>
    /// <param name="names">The current schema.</param>
    /// <param name="isExplained">Whether the statement is only explained, not run.</param>
    internal void Begin(SchemaNames names, bool isExplained)
    {
        (_names, _changes, _isAuthorized, _selects, ReadsHidden) = (names, false, false, 0, false);
        (_isExplained, WritesHidden) = (isExplained, false);
        Checks++;
        _writtenWithin.Clear();
        _readWithin.Clear();
        _readByTriggers.Clear();
        _written.Clear();
        _mentioned.Clear();
    }

    /// <summary>
    /// Sets whether authorization is skipped, in order to prepare a statement that was already authorized.
    /// </summary>
    internal void Trust(bool isAuthorized) => _isAuthorized = isAuthorized;

    internal override string? Authorize(
        AuthorizerAction action,
        ReadOnlySpan<byte> first,
        ReadOnlySpan<byte> second,
        ReadOnlySpan<byte> within,
        bool isRunning
    )
    {
        if (_isAuthorized)
        {
            return null;
        }

        _selects += action == AuthorizerAction.Select ? 1 : 0;

        // rtreecheck reads a table whose name is passed as an argument.
        return action == AuthorizerAction.Function && !isRunning && OwnNames.Is(second, "rtreecheck"u8)
            ? RequireReadAll("rtreecheck")
            : base.Authorize(action, first, second, within, isRunning);
    }

    /// <summary>Authorizes the compiled statement.</summary>
    /// <param name="opened">The tables that the statement opens.</param>
    /// <param name="sql">The statement's SQL text.</param>
    /// <returns>The reason for rejecting the statement; null if it is allowed.</returns>
    internal string? AuthorizeOpened(OpenedTables opened, ReadOnlySpan<byte> sql)
    {
        var words = new SqlWords(sql);
        WritesHidden = opened.Written.Any(table => !May(TableAccess.Read, table));

        // SchemaTable is a virtual table and opens no pages, so check for it by name. The error names the schema table
        // instead, to keep the internal name hidden.
        if (words.Has(SchemaTable.Name) && !May(TableAccess.Read, OwnNames.Schema))
        {
            return Refuse(OwnNames.Schema);
        }

        // SQLite does not report the columns that USING and NATURAL compare.
        bool hasImplicitJoin = words.Has("using") || words.Has("natural");
        bool mayHaveCtes = words.Has("with");
        bool isReportUnreliable = mayHaveCtes || words.Has("update") || words.Has("delete");
        foreach (string table in opened.Read)
        {
            if (May(TableAccess.Read, table))
            {
                continue;
            }

            bool isReported =
                _readWithin.Contains(table) || _readByTriggers.Contains(table) || _written.Contains(table);
            if (IsNamed(words, table) && (hasImplicitJoin || _mentioned.Contains(table) || !isReported))
            {
                return Refuse(table);
            }

            ReadsHidden = true;
        }

        // The reported name of a trigger is reliable unless a common table expression has the same name.
        foreach (string table in _readWithin.Union(_readByTriggers, StringComparer.Ordinal))
        {
            if ((_readWithin.Contains(table) ? isReportUnreliable : mayHaveCtes) && IsNamed(words, table))
            {
                return Refuse(table);
            }

            ReadsHidden = true;
        }

        if (
            hasImplicitJoin
            && _names
                .WithoutPages.Order(StringComparer.Ordinal)
                .FirstOrDefault(table => !May(TableAccess.Read, table) && IsNamed(words, table))
                is { } compared
        )
        {
            return Refuse(compared);
        }

        return words.Has("returning") && _written.FirstOrDefault(table => !May(TableAccess.Read, table)) is { } returned
            ? Refuse(returned)
            : null;
    }

    /// <summary>
    /// Authorizes an <c>EXPLAIN</c> statement, after <see cref="AuthorizeOpened"/>. The account needs read permission
    /// on every table that the statement involves.
    /// </summary>
    /// <param name="opened">The tables that the statement opens.</param>
    /// <returns>The reason for rejecting the statement; null if it is allowed.</returns>
    internal string? AuthorizeExplain(OpenedTables opened)
    {
        // sqlite_sequence is exempt: AUTOINCREMENT stores its last value there.
        IEnumerable<string> within = _readWithin.Concat(_readByTriggers).Concat(_writtenWithin).Where(_names.Has);
        return opened
            .Read.Concat(opened.Written)
            .Concat(within)
            .Any(table => table != "sqlite_sequence" && !May(TableAccess.Read, table))
            ? RequireReadAll(Errors.IndirectExplain)
            : null;
    }

    protected override string? AuthorizeRead(
        ReadOnlySpan<byte> table,
        ReadOnlySpan<byte> column,
        ReadOnlySpan<byte> within
    )
    {
        string tableName = OwnNames.Is(table, SchemaTable.NameBytes)
            ? OwnNames.Schema
            : NameText.Fold(Encoding.UTF8.GetString(table));
        if (May(TableAccess.Read, tableName) || IsPublic(tableName, column))
        {
            return null;
        }

        if (!within.IsEmpty)
        {
            bool isByTrigger = _names.IsTrigger(NameText.Fold(Encoding.UTF8.GetString(within)));
            (isByTrigger ? _readByTriggers : _readWithin).Add(tableName);
            return null;
        }

        if (column.IsEmpty && (_names.IsStored(tableName) || !_names.Has(tableName)))
        {
            // No column is read, so this may be a common table expression with the same name. AuthorizeOpened decides
            // later, based on the pages that the statement opens.
            _mentioned.Add(tableName);
            return null;
        }

        return Refuse(tableName);
    }

    protected override string? AuthorizeWrite(ReadOnlySpan<byte> table, ReadOnlySpan<byte> within)
    {
        // Views can't write, so a write with a context comes from a trigger.
        string tableName = NameText.Fold(Encoding.UTF8.GetString(table));
        _changes |= IsQuery && !_isExplained;
        if (!within.IsEmpty)
        {
            _writtenWithin.Add(tableName);
            return null;
        }

        _written.Add(tableName);
        if (IsQuery)
        {
            // SQLite's own errors would reveal how many columns the table has.
            bool mayKnow = May(TableAccess.Read, tableName) || (!_isExplained && May(TableAccess.Write, tableName));
            return mayKnow ? null : Refuse(tableName);
        }

        return May(TableAccess.Write, tableName) ? null : Lacks(TableAccess.Write, tableName);
    }

    // NearestTable checks the permission for the indexed table when it runs.
    private bool IsPublic(string table, ReadOnlySpan<byte> column) =>
        (
            !_names.Has(table)
            && (
                table is "json_each" or "json_tree" or "vec_each" or NearestTable.Name
                || table.StartsWith("pragma_", StringComparison.Ordinal)
            )
        ) || (table == OwnNames.Schema && OwnNames.Is(column, "ROWID"u8));

    private static bool IsNamed(SqlWords words, string table) =>
        words.Has(table) || (table == OwnNames.Schema && words.Has("sqlite_schema"));

    // If a query writes, report the write instead of the missing permission: more permissions would not help.
    private string Refuse(string table) => _changes ? QueryErrors.ReadOnly : Lacks(TableAccess.Read, table);
}
