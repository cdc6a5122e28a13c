using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Graft.Chaos;

/// <summary>All operations of a run, also as a file with a line for each. Any thread.</summary>
internal sealed class History : IDisposable
{
    private static readonly JsonSerializerOptions Format =
        new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull };

    private readonly Lock _gate = new();
    private readonly List<Operation> _all = [];
    private readonly Dictionary<string, Operation> _underWay = new(StringComparer.Ordinal);
    private readonly StreamWriter _file;

    /// <param name="path">The file.</param>
    internal History(string path) => _file = new StreamWriter(path);

    /// <summary>The clock of histories.</summary>
    internal static long Now => (long)(Stopwatch.GetTimestamp() * (1e9 / Stopwatch.Frequency));

    /// <summary>What is there by now.</summary>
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

    /// <summary>What is there by now, and the writes that are under way. Others may have read these already.</summary>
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

    /// <summary>Notes a write before it's sent. Its outcome is unknown until its client adds it.</summary>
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
