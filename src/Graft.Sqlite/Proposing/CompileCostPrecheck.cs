namespace Graft.Sqlite;

/// <summary>
/// Detects SQL that is too expensive to compile, for older rule sets that lack this check
/// (<see cref="SqlRules.ReadsAsSqlite"/>). Thread-safe.
/// </summary>
/// <remarks>
/// Only the proposing node runs this check, and a rejected command never enters the log. So the check does not have to
/// be deterministic across nodes.
/// </remarks>
internal sealed class CompileCostPrecheck
{
    // About half a second of compile time. Anything cheaper is left to the rule set.
    private const long WorkMin = 1_000_000;
    private const int CheapTextsMax = 1024;
    private const int CheapBytesMax = 4096;

    private readonly Lock _gate = new();
    private readonly SqlMeasure _measure = new(isExact: true);

    // The cost of an SQL text does not depend on letter case.
    private readonly HashSet<byte[]> _cheap = new(NameComparer.Instance);
    private SchemaNames? _names;
    private SchemaCosts _costs = SchemaCosts.Empty;

    /// <summary>
    /// Returns the reason for rejecting a command before it is proposed; null if the command is acceptable or contains
    /// no SQL.
    /// </summary>
    /// <param name="command">The command.</param>
    /// <param name="names">The current schema.</param>
    internal string? WhyNot(ReadOnlyMemory<byte> command, SchemaNames names)
    {
        try
        {
            SqlCommandKind kind = SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body);
            return kind == SqlCommandKind.Statements ? WhyNotCall(body, names)
                : kind != SqlCommandKind.Transaction ? null
                : TransactionCodec
                    .Read(body, out _)
                    .Select(call => call.Body.IsEmpty ? null : WhyNotCall(call.Body, names))
                    .FirstOrDefault(static reason => reason is not null);
        }
        catch (SqlFormatException)
        {
            // A malformed command is rejected when it is applied.
            return null;
        }
    }

    /// <summary>Checks the statements of a request, or of one call in a transaction.</summary>
    /// <exception cref="SqlFormatException">The statements are malformed.</exception>
    internal string? WhyNotCall(ReadOnlyMemory<byte> body, SchemaNames names)
    {
        lock (_gate)
        {
            if (!ReferenceEquals(names, _names))
            {
                (_names, _costs) = (names, new SchemaCosts(names.Objects, isExact: true, isBounded: true));
                _cheap.Clear();
            }

            SqlCommandHead head = SqlCommandCodec.ReadHead(body, out SqlItemReader items);
            SchemaCosts costs = CostsWithin(items, names);
            long work = 0;
            while (items.ReadItem())
            {
                ReadOnlySpan<byte> sql = items.Sql.Span;
                if (_cheap.GetAlternateLookup<ReadOnlySpan<byte>>().Contains(sql))
                {
                    continue;
                }

                SqlCost cost = _measure.All(sql, costs);
                work += cost.Work;
                if (cost.Depth > SqlMeasure.DepthMax || work > Math.Max(WorkMin, head.StepBudget))
                {
                    return SqlErrors.ExpansionTooLarge;
                }

                if (cost.Work < SqlFormat.StepsPerUnit && sql.Length <= CheapBytesMax && ReferenceEquals(costs, _costs))
                {
                    if (_cheap.Count == CheapTextsMax)
                    {
                        _cheap.Clear();
                    }

                    _cheap.Add(sql.ToArray());
                }
            }

            return null;
        }
    }

    // Returns the schema costs including the objects that the request creates, because a request may create a view and
    // then query it.
    private SchemaCosts CostsWithin(SqlItemReader items, SchemaNames names)
    {
        List<SchemaObject>? objects = null;
        while (items.ReadItem())
        {
            // Most texts create nothing, so skip scanning them statement by statement.
            ReadOnlySpan<byte> sql = SqlText.Contains(items.Sql.Span, "CREATE"u8) ? items.Sql.Span : default;
            while (!sql.IsEmpty)
            {
                int length = StatementEnd.Find(sql, out _);
                if (SqlMeasure.CreatedObject(sql[..length]) is { } created)
                {
                    objects ??= [.. names.Objects];
                    objects.Add(created);
                }

                sql = sql[length..];
            }
        }

        return objects is null ? _costs : new SchemaCosts(objects, isExact: true, isBounded: true);
    }
}
