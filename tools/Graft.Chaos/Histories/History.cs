using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Graft.Chaos;

/// <summary>All operations of a run, kept in memory and written to a file with one line each. Thread-safe.</summary>
internal sealed class History : IDisposable
{
    private static readonly JsonSerializerOptions Format = new()
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    };

    private readonly Lock _gate = new();
    private readonly List<Operation> _all = [];
    private readonly Dictionary<string, Operation> _underWay = new(StringComparer.Ordinal);
    private readonly StreamWriter _file;

    /// <param name="path">The history file.</param>
    internal History(string path) => _file = new StreamWriter(path);

    /// <summary>The current history timestamp, in nanoseconds.</summary>
    internal static long Now => (long)(Stopwatch.GetTimestamp() * (1e9 / Stopwatch.Frequency));

    /// <summary>The operations completed so far.</summary>
    internal IReadOnlyList<Operation> All
    {
        get
        {
            lock (_gate)
            {
                return [.. _all];
            }
        }
    }

    /// <summary>The completed operations plus in-flight writes, which other clients may already have read.</summary>
    internal IReadOnlyList<Operation> ToJudge
    {
        get
        {
            lock (_gate)
            {
                return [.. _all, .. _underWay.Values];
            }
        }
    }

    public void Dispose() => _file.Dispose();

    /// <summary>Records a write before it is sent. Its outcome is unknown until the client calls <c>Add</c>.</summary>
    internal void Begin(Operation write)
    {
        lock (_gate)
        {
            _underWay[write.Client] = write with { End = write.Begin, Outcome = Operation.Unknown };
        }
    }

    internal void Add(Operation operation)
    {
        string line = JsonSerializer.Serialize(operation, Format);
        lock (_gate)
        {
            _underWay.Remove(operation.Client);
            _all.Add(operation);
            _file.Write($"{line}\n");
            _file.Flush();
        }
    }
}
