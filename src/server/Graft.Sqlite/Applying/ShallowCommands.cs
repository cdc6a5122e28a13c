namespace Graft.Sqlite;

/// <summary>
/// Decides which commands are "shallow", meaning that they can run on a thread with a default-sized stack.
/// </summary>
internal sealed class ShallowCommands(
    WriterSession session,
    CarriedConnection client,
    SchemaTracker schema,
    EmulatedTransaction transaction
)
{
    // SQLite may recompile a statement automatically, including all triggers and cascades. A chain of a few thousand of
    // them overflows a default stack.
    private const int ObjectsMax = 200;
    private const int SchemaBytesMax = 32 << 10;

    private static int ValueBytesMax => EntryMeter.BytesAt(0);

    /// <summary>
    /// Whether the session's schema information is current and SQLite needs little stack to read the schema.
    /// </summary>
    private bool HasShallowSchema =>
        !schema.IsStale
        && !session.SchemaChanged
        && session.Costs.LongestToken <= ValueBytesMax
        && session.Costs.Count <= ObjectsMax
        && session.Costs.TextBytes <= SchemaBytesMax;

    /// <summary>
    /// Whether a command needs little stack, because it consists of a single, already compiled statement with short
    /// values and no inner statements. SQLite processes patterns and JSON recursively, so long values need more stack.
    /// </summary>
    internal bool IsShallow(ReadOnlyMemory<byte> command)
    {
        try
        {
            return command.Length <= ValueBytesMax
                && SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body, session.Rules.LastCommand)
                    == SqlCommandKind.Statements
                && IsShallowCall(body);
        }
        catch (SqlFormatException)
        {
            return false;
        }
    }

    private bool IsShallowCall(ReadOnlyMemory<byte> call)
    {
        int bytesMax = ValueBytesMax;
        if (call.Length > bytesMax || !HasShallowSchema)
        {
            return false;
        }

        SqlCommandCodec.ReadHead(call, out SqlItemReader items, takesRowCounts: session.Rules.ExpectsRowCounts);
        if (
            items.Count != 1
            || RecompilesForConnection(items)
            || !items.ReadItem()
            || !session.Cache.TryGet(items.Sql.Span, out CachedStatement? cached)
            || cached.Traits.HasFlag(StatementTraits.TouchesVirtual)
            || cached.Cost.Longest > bytesMax
            || cached.Cost.MinValueBytes > bytesMax
        )
        {
            return false;
        }

        while (items.ReadParameter(out _, out SqlValue value))
        {
            if (value.Length > bytesMax)
            {
                return false;
            }
        }

        // After the last item, this verifies that no bytes remain.
        return !items.ReadItem();
    }

    // Setting a pragma or creating temporary objects invalidates the compiled statements. Other client functions
    // select other statements.
    private bool RecompilesForConnection(SqlItemReader items) =>
        session.CarriesConnections
        && ConnectionParameter.Read(items) is { } state
        && (
            state.HasTemporary
            || state.Functions != session.Cache.ClientFunctions
            || transaction.MayDefer
            || (state.Pragmas | client.Pragmas) != PragmaFlags.None
        );
}
