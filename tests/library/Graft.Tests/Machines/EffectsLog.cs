using Graft.Consensus;
using Graft.Network;
using Graft.Storage;
using static Graft.Tests.Machines.ToyExecutingMachine;

namespace Graft.Tests.Machines;

/// <summary>
/// Builds a log for a <see cref="ToyExecutingMachine"/> by hand. Executions are given by their numbers, and zero is no
/// execution. Each method returns the index of the last entry that it added.
/// </summary>
internal sealed class EffectsLog
{
    internal const int PayloadBytesMax = 1024;

    private ulong _term = 1;

    internal List<StoredEntry> Entries { get; } = [];

    internal ulong Last => (ulong)Entries.Count;

    internal static ExecutionId Id(ulong number) => number == 0 ? default : new ExecutionId(1, number);

    /// <summary>Returns a log with the command <c>a</c> and the switch, which is execution 1.</summary>
    internal static EffectsLog Switched()
    {
        var log = new EffectsLog();
        log.Command("a");
        log.Effects(1, 0, "*:a");
        return log;
    }

    internal ulong Command(string command, ulong session = 0, ulong sequence = 0) =>
        Own(WriteForm.Command, Bytes(command), session, sequence);

    internal ulong OpenSession() => Own(WriteForm.OpenSession, BitConverter.GetBytes(1_000_000L));

    internal ulong Skip(ulong entry) => Own(WriteForm.SkipEntry, new SkipCommand(new LogIndex(entry)).Encode());

    internal ulong Own(WriteForm form, byte[]? command = null, ulong session = 0, ulong sequence = 0)
    {
        byte[] payload = new byte[EntryEnvelope.SizeOf(form, session != 0, command?.Length ?? 0)];
        Envelope(form, session, sequence).Write(command, payload);
        return Add(EntryKind.Command, payload);
    }

    internal ulong NewTerm()
    {
        _term++;
        return Add(EntryKind.NoOp, []);
    }

    internal ulong Membership() => Add(EntryKind.Membership, []);

    internal ulong Part(ulong id, ulong @base, int number, string bytes)
    {
        var part = new EffectsPart(Id(id), Id(@base), number, Bytes(bytes));
        byte[] payload = new byte[part.Size];
        part.Write((long)Last + 1, payload);
        return Add(EntryKind.Command, payload);
    }

    /// <summary>Adds the final entry of an execution, after overflow parts if those are needed.</summary>
    internal ulong Effects(
        ulong id,
        ulong @base,
        string effects,
        ulong confirmed = 0,
        int parts = 0,
        ulong session = 0,
        ulong sequence = 0,
        string result = "result",
        string command = "command"
    )
    {
        var encoder = new EffectsEncoder(
            Id(id),
            Id(@base),
            Id(confirmed),
            parts,
            new Execution(Bytes(result), Bytes("brief"), Bytes(effects)),
            Bytes(command),
            isNumbered: session != 0,
            PayloadBytesMax
        );
        for (int i = 0; i < encoder.Count; i++)
        {
            byte[] payload = new byte[encoder.SizeOf(i)];
            encoder.Write(i, Envelope(WriteForm.Command, session, sequence), payload);
            Add(EntryKind.Command, payload);
        }

        return Last;
    }

    private EntryEnvelope Envelope(WriteForm form, ulong session, ulong sequence) =>
        new(form, (long)Last + 1, Seed: 100 + Last + 1, session, sequence, 0, 0);

    private ulong Add(EntryKind kind, byte[] payload)
    {
        Entries.Add(StoredEntry.Born(EntryId.Of(_term, Last + 1), kind, payload));
        return Last;
    }
}
