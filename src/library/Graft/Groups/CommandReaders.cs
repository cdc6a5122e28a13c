using Graft.Consensus;

namespace Graft;

/// <summary>The distinct contracts of a group's members. Checks that they all read a command alike.</summary>
internal sealed class CommandReaders(NodeId leader, CommandContract own)
{
    // The leader's contract counts too, because a command may have arrived before the leader was elected.
    private readonly List<Reader> _readers = [new(own) { Members = { leader } }];

    /// <summary>The members whose contracts are unknown, except those that are still joining.</summary>
    internal List<NodeId> Unknown { get; } = [];

    /// <param name="member">A member that applies commands.</param>
    /// <param name="encoded">The member's contract, or null if it is unknown.</param>
    internal void Add(Member member, byte[]? encoded)
    {
        if (encoded is null)
        {
            Unknown.AddRange(member.Role == MemberRole.Joining ? [] : [member.Id]);
        }
        else if (_readers.Find(reader => reader.Contract.IsEncodedAs(encoded)) is { } same)
        {
            same.Members.Add(member.Id);
        }
        else if (CommandContract.TryRead(encoded) is { } contract)
        {
            _readers.Add(new(contract) { Members = { member.Id } });
        }
    }

    /// <summary>Returns the members that would misread a command and the reason, or null if there are none.</summary>
    /// <param name="command">The command.</param>
    /// <param name="writerContract">The contract that was forwarded with the command, if any.</param>
    internal (NodeId[] Members, string Reason)? FindConflict(ReadOnlySpan<byte> command, byte[]? writerContract)
    {
        if (
            writerContract is not null
            && !_readers.Exists(reader => reader.Contract.IsEncodedAs(writerContract))
            && CommandContract.TryRead(writerContract) is { } writer
            && CompareWithWriter(command, writer) is { } conflict
        )
        {
            return conflict;
        }

        // With only one contract, the node that serialized or admitted the command has read it for all members.
        if (_readers.Count == 1)
        {
            return null;
        }

        bool isNew = false;
        foreach (Reader reader in _readers)
        {
            isNew |= reader.Accepted.Add(command, out string? unreadable);
            if (unreadable is not null)
            {
                return Reject(reader, unreadable);
            }
        }

        return isNew ? CompareReaders() : null;
    }

    // This writer applies no commands, so its contract restricts only its own.
    private (NodeId[] Members, string Reason)? CompareWithWriter(ReadOnlySpan<byte> command, CommandContract writer)
    {
        var usage = new CommandUsage();
        usage.Bind(writer);
        usage.Add(command, out _);
        usage.AdoptDefaults(writer);
        foreach (Reader reader in _readers)
        {
            string? reason = reader.Contract.FindUnreadable(command);
            if (reader.Contract.IsComplete)
            {
                reason ??= ContractComparison.FindConflicts(usage, reader.Contract).FirstOrDefault()?.Problem;
            }

            if (reason is not null)
            {
                return Reject(reader, reason);
            }
        }

        return null;
    }

    // The command doesn't say which release wrote it, so each release's reading must hold for all the others.
    private (NodeId[] Members, string Reason)? CompareReaders()
    {
        Reader[] complete = [.. _readers.Where(static reader => reader.Contract.IsComplete)];
        foreach (Reader writer in complete)
        {
            writer.Accepted.AdoptDefaults(writer.Contract);
            foreach (Reader reader in complete.Where(reader => reader != writer))
            {
                if (ContractComparison.FindConflicts(writer.Accepted, reader.Contract).FirstOrDefault() is { } conflict)
                {
                    return Reject(reader, conflict.Problem);
                }
            }
        }

        return null;
    }

    private (NodeId[] Members, string Reason) Reject(Reader reader, string reason)
    {
        _readers.ForEach(static each => each.ForgetAccepted());
        return ([.. reader.Members], reason);
    }

    private sealed class Reader(CommandContract contract)
    {
        private CommandUsage? _accepted;

        internal CommandContract Contract => contract;

        internal List<NodeId> Members { get; } = [];

        /// <summary>What the accepted commands have used. Only a command that adds to it needs a comparison.</summary>
        internal CommandUsage Accepted
        {
            get
            {
                if (_accepted is null)
                {
                    _accepted = new CommandUsage();
                    _accepted.Bind(contract);
                }

                return _accepted;
            }
        }

        internal void ForgetAccepted() => _accepted = null;
    }
}
