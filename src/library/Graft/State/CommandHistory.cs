using System.Text;

namespace Graft;

/// <summary>What the applied commands of a typed state machine have used (docs/internals/node.md, V6).</summary>
/// <remarks>
/// Commands are scanned with the contract of the leader that appended them, which the log contains. So every node
/// computes the same history, whatever its own types are. In a snapshot:
/// <c>length i32 · the leader's contract · CommandUsage</c>.
/// </remarks>
internal sealed class CommandHistory
{
    private CommandUsage _usage = new();
    private volatile byte[]? _leaderContract;
    private volatile bool _hasCommands;

    /// <summary>
    /// The encoded contract that commands are scanned with. Empty if they aren't scanned, and null until the history
    /// has begun. Thread-safe.
    /// </summary>
    internal byte[]? LeaderContract => _leaderContract;

    /// <summary>Whether any command was recorded. Thread-safe.</summary>
    internal bool HasCommands => _hasCommands;

    /// <summary>This node's contract, or null if it has none. Has no effect on the history.</summary>
    internal CommandContract? Own { private get; set; }

    /// <summary>Begins the history if necessary, and scans later commands with a leader's contract.</summary>
    internal void Follow(byte[] contract)
    {
        _usage.Bind(Parse(contract));
        _leaderContract = _usage.Contract?.Encoded ?? contract;
    }

    /// <summary>Records a command. Returns whether it used anything new.</summary>
    /// <remarks>A command that no node has validated may be skipped, or be read only in part.</remarks>
    internal bool Add(ReadOnlySpan<byte> command)
    {
        if (_usage.Contract is null || !command.EndsWith(CommandContract.ValidatedMark) || !_usage.Add(command, out _))
        {
            return false;
        }

        _hasCommands = true;
        return true;
    }

    /// <summary>Records the defaults that the leader, or else a member, gives to omitted properties.</summary>
    internal void AdoptDefaults(ContractTable members)
    {
        if (_hasCommands && _usage.Contract is { } leader)
        {
            _usage.AdoptDefaults(leader);
            foreach (byte[] encoded in members.Contracts.Where(each => !leader.IsEncodedAs(each)))
            {
                if (Parse(encoded) is { } member)
                {
                    _usage.AdoptDefaults(member);
                }
            }
        }
    }

    /// <summary>Checks that this node gives the recorded commands their meaning.</summary>
    /// <exception cref="UnknownCommandException">The node must not serve this state.</exception>
    internal void Verify()
    {
        const int ConflictsMax = 5;
        if (Own is null)
        {
            return;
        }

        string[] conflicts =
        [
            .. ContractComparison
                .FindConflicts(_usage, Own)
                .Distinct()
                .Take(ConflictsMax)
                .Select(static conflict => $"This release {conflict.Problem}. {conflict.Remedy}"),
        ];
        if (conflicts.Length > 0)
        {
            throw new UnknownCommandException(
                "The application on this node would change the meaning of stored commands. "
                    + $"{string.Join(' ', conflicts)} If a newer release sent the commands, don't change the types: "
                    + "upgrade the application on this node, or roll forward. See 'graft help versioning'."
            );
        }
    }

    internal void Clear() => (_usage, _leaderContract, _hasCommands) = (new CommandUsage(), null, false);

    /// <exception cref="InvalidDataException">The content is malformed.</exception>
    internal void Read(Stream content)
    {
        byte[] contract = ContractTable.ReadContract(content);
        _usage = CommandUsage.Read(content);
        _hasCommands = _usage.Root.Value is not null;
        Follow(contract);
    }

    internal byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes, Encoding.UTF8);
        writer.Write(_leaderContract!.Length);
        writer.Write(_leaderContract);
        _usage.Write(writer);
        return bytes.ToArray();
    }

    // Thousands of groups may have this node's contract, and then share one copy.
    private CommandContract? Parse(byte[] encoded) =>
        Own?.IsEncodedAs(encoded) == true ? Own
        : CommandContract.TryRead(encoded) is { IsComplete: true } other ? other
        : null;
}
