using System.Text.Json.Serialization;

namespace Graft.AotProcess;

/// <summary>Adds an amount to the total.</summary>
/// <param name="Amount">The amount.</param>
/// <param name="Extra">Members that do not survive serialization, or null.</param>
internal sealed record Add(long Amount, Lossy? Extra = null);

/// <summary>Asks for a multiple of the total.</summary>
/// <param name="Factor">The multiplier.</param>
internal sealed record Times(long Factor);

/// <summary>Has members that JSON does not restore, so a command that sets one must be rejected.</summary>
internal sealed class Lossy
{
#pragma warning disable CA1051 // The public field is the mistake that Graft must detect.
    public int Field;
#pragma warning restore CA1051

    public List<int> ReadOnly { get; } = [];
}

/// <summary>The replicated total.</summary>
internal sealed class Counter : IStateMachine<Add, long>, IRemoteQueries<Times, long>
{
    private long _total;

    public long Apply(Add command, AppliedAt at) => _total += command.Amount;

    public long Answer(Times query) => _total * query.Factor;

    public void Save(Stream snapshot) => JsonSnapshot.Save(snapshot, _total, CounterJson.Default.Int64);

    public void Load(Stream snapshot) => _total = JsonSnapshot.Load(snapshot, CounterJson.Default.Int64);
}

[JsonSerializable(typeof(Add))]
[JsonSerializable(typeof(Times))]
[JsonSerializable(typeof(long))]
internal sealed partial class CounterJson : JsonSerializerContext;
