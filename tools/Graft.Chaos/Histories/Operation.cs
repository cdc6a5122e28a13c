using System.Text.Json.Serialization;

namespace Graft.Chaos;

/// <summary>One client request and its result: a line of a history (docs/internals/chaos.md).</summary>
internal sealed record Operation
{
    /// <summary>The client's name. A client has at most one operation in flight.</summary>
    [JsonPropertyName("client")]
    public required string Client { get; init; }

    /// <summary>The kind of operation, such as <c>write</c> or <c>read</c>.</summary>
    [JsonPropertyName("kind")]
    public required string Kind { get; init; }

    /// <summary>The name of the register, list or set.</summary>
    [JsonPropertyName("key")]
    public required string Key { get; init; }

    /// <summary>The written value, unique among the writes to a key.</summary>
    [JsonPropertyName("value")]
    public long? Value { get; init; }

    /// <summary>When the request was sent, in nanoseconds on a clock that all clients share.</summary>
    [JsonPropertyName("begin")]
    public required long Begin { get; init; }

    /// <summary>When the response arrived.</summary>
    [JsonPropertyName("end")]
    public long End { get; init; }

    /// <summary>One of <c>ok</c>, <c>failed</c> (has no effect and never will) and <c>unknown</c>.</summary>
    [JsonPropertyName("outcome")]
    public string Outcome { get; init; } = Ok;

    /// <summary>The values that a read returned, or the fencing token of an acquired lock.</summary>
    [JsonPropertyName("result")]
    public IReadOnlyList<long>? Result { get; init; }

    /// <summary>The log index of a write, or of the state that a read saw; null if the protocol has none.</summary>
    [JsonPropertyName("index")]
    public long? Index { get; init; }

    /// <summary>A human-readable reason why the outcome isn't <c>ok</c>.</summary>
    [JsonPropertyName("why")]
    public string? Why { get; init; }

    internal const string Ok = "ok";
    internal const string Failed = "failed";
    internal const string Unknown = "unknown";

    /// <summary>
    /// The latest time at which the operation can have taken effect. Unbounded unless the outcome is <c>ok</c>.
    /// </summary>
    [JsonIgnore]
    internal long Latest => Outcome == Ok ? End : long.MaxValue;
}
