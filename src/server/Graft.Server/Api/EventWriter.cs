using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;

namespace Graft.Server;

/// <summary>Writes server-sent events to one client and tracks the client's position.</summary>
/// <param name="output">The destination.</param>
/// <param name="runId">Identifies the server run that the alarm numbers belong to.</param>
internal sealed class EventWriter(IBufferWriter<byte> output, string runId)
{
    private readonly Dictionary<string, string> _last = [with(StringComparer.Ordinal)];

    /// <summary>The last log entry that was sent to the client or skipped.</summary>
    internal ulong Entry { get; set; }

    /// <summary>The last alarm that was sent to the client.</summary>
    internal long Alarm { get; set; }

    internal void Write(string name, JsonObject data) => Write(name, Text(data));

    /// <returns>
    /// Whether the event was written. An event that equals the last event of the same name is skipped.
    /// </returns>
    internal bool WriteIfNew(string name, JsonObject data) => WriteIfNew(name, Text(data));

    /// <inheritdoc cref="WriteIfNew(string, JsonObject)"/>
    internal bool WriteIfNew(string name, string text)
    {
        if (_last.GetValueOrDefault(name) == text)
        {
            return false;
        }

        _last[name] = text;
        Write(name, text);
        return true;
    }

    private void Write(string name, string data) =>
        output.Write(
            Encoding.UTF8.GetBytes(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"id: {runId}-{Entry}-{Alarm}\nevent: {name}\ndata: {data}\n\n"
                )
            )
        );

    /// <summary>Serializes an event's data.</summary>
    internal static string Text(JsonObject data)
    {
        var bytes = new ArrayBufferWriter<byte>();
        JsonTree.Write(new GoJson(bytes), data);
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }
}
