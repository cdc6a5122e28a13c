namespace Graft.Simulation.Nodes;

/// <summary>Records the executions that replicas have applied, and checks that their pages are identical.</summary>
internal sealed class EffectsHistory
{
    // By the number of commands applied.
    private readonly Dictionary<int, (string Node, UInt128 Value)> _checksums = [];
    private readonly Dictionary<int, (string Node, UInt128 Value)> _pages = [];
    private readonly Dictionary<int, UInt128> _contents = [];

    // By a command's position.
    private readonly Dictionary<int, ExecutedCommand> _executed = [];
    private readonly Dictionary<int, LoggedEffects> _logged = [];

    /// <summary>Records an execution that a replica has applied.</summary>
    internal void Record(ExecutedCommand executed) => _executed.TryAdd(executed.Position, executed);

    /// <summary>Records the entries of the execution at a position. Copies the final entry's buffers.</summary>
    internal void Record(int position, in AppliedEffects final, IEnumerable<byte[]> parts)
    {
        if (!_logged.ContainsKey(position))
        {
            _logged[position] = new LoggedEffects(
                final with
                {
                    Effects = final.Effects.ToArray(),
                    Result = final.Result.ToArray(),
                    Command = final.Command.ToArray(),
                },
                [.. parts]
            );
        }
    }

    /// <summary>Returns the entries at a position, or null if that command was replicated as a statement.</summary>
    internal LoggedEffects? LoggedAt(int position) => _logged.GetValueOrDefault(position);

    /// <summary>Returns the execution at a position, or null if that command was replicated as a statement.</summary>
    internal ExecutedCommand? ExecutedAt(int position) => _executed.GetValueOrDefault(position);

    /// <summary>Returns the digest of the rows after <c>length</c> commands, or null if none was recorded.</summary>
    internal UInt128? ContentsAfter(int length) => _contents.TryGetValue(length, out UInt128 digest) ? digest : null;

    /// <summary>Records and compares the checksum of a replica's pages after <c>length</c> commands.</summary>
    internal void RecordChecksum(CommandHistory history, string node, int length, UInt128 checksum) =>
        RecordEqual(history, _checksums, length, (node, checksum));

    /// <summary>Records and compares a hash of the bytes of a replica's pages after <c>length</c> commands.</summary>
    internal void RecordPages(CommandHistory history, string node, int length, UInt128 hash, UInt128 contents)
    {
        RecordEqual(history, _pages, length, (node, hash));
        _contents[length] = contents;
    }

    /// <summary>Forgets everything that follows the first <c>length</c> commands.</summary>
    internal void Forget(int length)
    {
        RemoveFrom(_executed, length);
        RemoveFrom(_logged, length);
        RemoveFrom(_checksums, length + 1);
        RemoveFrom(_contents, length + 1);
        RemoveFrom(_pages, length + 1);
    }

    private static void RemoveFrom<T>(Dictionary<int, T> records, int first)
    {
        foreach (int key in records.Keys.Where(key => key >= first).ToArray())
        {
            records.Remove(key);
        }
    }

    private static void RecordEqual(
        CommandHistory history,
        Dictionary<int, (string Node, UInt128 Value)> known,
        int length,
        (string Node, UInt128 Value) found
    )
    {
        if (!known.TryAdd(length, found) && known[length].Value != found.Value)
        {
            history.Require(
                false,
                $"all nodes have byte-identical pages: after {length} commands, {found} differs from {known[length]}"
            );
        }
    }
}
