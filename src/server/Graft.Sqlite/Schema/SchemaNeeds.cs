namespace Graft.Sqlite;

/// <summary>Finds the functions, collations and modules that <c>CREATE</c> statements use.</summary>
/// <remarks>
/// This reads tokens, because SQLite reports only the first unknown name of a statement, and needs the tables to exist.
/// </remarks>
internal static class SchemaNeeds
{
    // The keywords that can precede an expression or a table.
    private static readonly HashSet<string> Introducers = new(
        (
            "all and between by case distinct else escape from glob groups having in is join like limit match "
            + "not offset on or range regexp returning rows select then when where"
        ).Split(' '),
        StringComparer.Ordinal
    );

    /// <summary>Returns the unmet needs of a database's schema.</summary>
    internal static List<SchemaNeed> Find(SqliteConnection database, Func<SchemaNeed, bool> isMet)
    {
        List<SchemaNeed> needs = Find(SchemaObject.ReadAll(database).Select(static each => each.Sql), isMet);
        if (needs.Exists(static need => need.Kind == SchemaNeed.Collation))
        {
            // An index inherits the collations of its columns.
            using SqliteStatement keys = database.Prepare(
                "SELECT m.name, lower(x.coll) FROM sqlite_master AS m, temp.pragma_index_xinfo(m.name, 'main') AS x "
                    + "WHERE m.type='index' ORDER BY 1, 2"
            );
            while (keys.StepOrThrow())
            {
                needs.Add(new("index", NameText.Of(keys.Bytes(0)), SchemaNeed.Collation, NameText.Of(keys.Bytes(1))));
            }
        }

        return [.. needs.Distinct().Where(need => !isMet(need))];
    }

    /// <summary>Returns the function calls of a database's schema, with their numbers of arguments.</summary>
    internal static IEnumerable<(SchemaNeed Need, int Arguments)> FindCalls(SqliteConnection database) =>
        SchemaObject.ReadAll(database).SelectMany(static each => new Definition(each.Sql).ReadCalls());

    /// <summary>Returns the unmet needs of statements. Those that create nothing are ignored.</summary>
    internal static List<SchemaNeed> Find(IEnumerable<byte[]> statements, Func<SchemaNeed, bool> isMet)
    {
        Definition[] all =
        [
            .. statements.Select(static sql => new Definition(sql)).Where(static each => each.Type.Length > 0),
        ];

        // A virtual table can be called like a table-valued function.
        var tables = all.Where(static each => each.IsVirtual)
            .Select(static each => NameText.Fold(each.Name))
            .ToHashSet(StringComparer.Ordinal);
        List<SchemaNeed> needs =
        [
            .. all.SelectMany(each =>
                    each.ReadNeeds().Where(need => each.Type is "table" or "index" || !tables.Contains(need.Name))
                )
                .Distinct()
                .Where(need => !isMet(need)),
        ];

        // Views and triggers inherit the needs of the views and virtual tables that they use.
        ILookup<string, Definition>? users = null;
        HashSet<SchemaNeed> seen = [.. needs];
        for (int at = 0; at < needs.Count; at++)
        {
            if (needs[at] is ({ Type: "view" } or { Type: "table", Kind: SchemaNeed.Module }) and var need)
            {
                users ??= all.SelectMany(static user => user.ReadTables(), static (user, table) => (user, table))
                    .ToLookup(static each => each.table, static each => each.user, StringComparer.Ordinal);
                needs.AddRange(
                    users[NameText.Fold(need.Owner)]
                        .Select(user => need with { Type = user.Type, Owner = user.Name })
                        .Where(seen.Add)
                );
            }
        }

        return needs;
    }

    private sealed class Definition
    {
        private readonly List<(SqlTokenKind Kind, string Text, int Partner)> _words = [];
        private readonly int _body;

        internal Definition(byte[] sql)
        {
            // The statements of a trigger's body are read one at a time.
            var tokens = new SqlTokens(isExact: true);
            for (ReadOnlySpan<byte> rest = sql; !rest.IsEmpty; rest = rest[Math.Max(1, tokens.Length)..])
            {
                tokens.Read(rest);
                for (
                    int at = 0, first = _words.Count;
                    at < tokens.Count && (first > 0 || tokens.Is(rest, 0, "CREATE"u8));
                    at++
                )
                {
                    SqlToken token = tokens[at];
                    string text = NameText.Of(SqlTokenReader.NameOf(rest.Slice(token.Start, token.Length)));
                    _words.Add((token.Kind, text, first + token.Partner));
                }
            }

            int type = Keyword(1) is "temp" or "temporary" or "unique" or "virtual" ? 2 : 1;
            int name = type + (Keyword(type + 1) == "if" && Keyword(type + 2) == "not" ? 4 : 1);
            name += KindAt(name + 1) == SqlTokenKind.Dot ? 2 : 0;
            (Type, Name, _body) = name < _words.Count ? (Keyword(type), _words[name].Text, name + 1) : ("", "", 0);
        }

        /// <summary>The type of the object; empty if the statement creates none.</summary>
        internal string Type { get; }

        internal string Name { get; }

        internal bool IsVirtual => Keyword(1) == "virtual";

        internal IEnumerable<SchemaNeed> ReadNeeds() => ReadUses().Select(use => Need(use.Kind, use.At));

        internal IEnumerable<(SchemaNeed Need, int Arguments)> ReadCalls() =>
            from use in ReadUses()
            where use.Kind == SchemaNeed.Function
            select (Need(use.Kind, use.At), CountArguments(use.At + 1));

        // f(*) has no arguments, and neither do the terms of an aggregate's ORDER BY count.
        private int CountArguments(int open)
        {
            int end = _words[open].Partner;
            int count = end == open + 1 || (end == open + 2 && KindAt(open + 1) == SqlTokenKind.Sign) ? 0 : 1;
            for (int at = open + 1; at < end && Keyword(at) != "order"; at = Math.Max(at, _words[at].Partner) + 1)
            {
                count += KindAt(at) == SqlTokenKind.Comma ? 1 : 0;
            }

            return count;
        }

        private IEnumerable<(string Kind, int At)> ReadUses()
        {
            if (IsVirtual)
            {
                yield return (SchemaNeed.Module, _body + 1);
                yield break;
            }

            // Outside of its expressions, a table has types and constraints that look like calls.
            int expressionEnd = Type == "table" && Keyword(_body) != "as" ? 0 : _words.Count;
            for (int at = _body + (Type == "index" ? 2 : 0); at + 1 < _words.Count; at++)
            {
                if (Keyword(at) == "collate")
                {
                    yield return (SchemaNeed.Collation, at + 1);
                }
                else if (Keyword(at) is "default" or "check" or "as" && KindAt(at + 1) == SqlTokenKind.Open)
                {
                    expressionEnd = Math.Max(expressionEnd, _words[at + 1].Partner);
                }
                else if (at < expressionEnd && IsCall(at))
                {
                    yield return (FollowsFrom(at) ? SchemaNeed.Module : SchemaNeed.Function, at);
                }
            }
        }

        internal IEnumerable<string> ReadTables() =>
            Enumerable
                .Range(0, Type is "view" or "trigger" ? _words.Count : 0)
                .Where(at =>
                    FollowsFrom(at) || Keyword(at - 1) is "into" or "update" || KindAt(at + 1) == SqlTokenKind.Dot
                )
                .Select(Folded);

        private bool FollowsFrom(int at) => Keyword(at - 1) is "from" or "join" && Keyword(at - 2) != "distinct";

        private bool IsCall(int at) =>
            KindAt(at) is SqlTokenKind.Word or SqlTokenKind.Name
            && KindAt(at + 1) == SqlTokenKind.Open
            && !Introducers.Contains(Keyword(at))
            && Keyword(at)
                is not ("cast" or "conflict" or "exists" or "materialized" or "raise" or "set" or "using" or "values")
            && (
                KindAt(at - 1) is SqlTokenKind.Open or SqlTokenKind.Comma or SqlTokenKind.Sign
                || Introducers.Contains(Keyword(at - 1))
            )
            && !StartsCommonTable(_words[at + 1].Partner + 1);

        private bool StartsCommonTable(int at) =>
            Keyword(at) == "as" && (KindAt(at + 1) == SqlTokenKind.Open || Keyword(at + 1) is "not" or "materialized");

        private SchemaNeed Need(string kind, int at) => new(Type, Name, kind, Folded(at));

        private SqlTokenKind KindAt(int at) => at >= 0 && at < _words.Count ? _words[at].Kind : SqlTokenKind.Blank;

        private string Folded(int at) => at < _words.Count ? NameText.Fold(_words[at].Text) : "";

        private string Keyword(int at) => KindAt(at) == SqlTokenKind.Word ? Folded(at) : "";
    }
}
