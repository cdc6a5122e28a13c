using System.Text.Json;
using Graft.Network;

namespace Graft;

/// <summary>
/// A write-only stream that scans JSON, without buffering the document, to find which of a set of property names are
/// absent.
/// </summary>
/// <param name="names">The names. Those that are found are removed from the set.</param>
internal sealed class MissingPropertyScanner(HashSet<string> names) : PlainStream
{
    private JsonReaderState _state;
    private byte[] _left = [];

    public override bool CanWrite => true;

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (names.Count == 0)
        {
            return;
        }

        ReadOnlySpan<byte> all = _left.Length == 0 ? buffer : [.. _left, .. buffer];
        var reader = new Utf8JsonReader(all, isFinalBlock: false, _state);
        while (reader.Read())
        {
            if (reader.TokenType == JsonTokenType.PropertyName)
            {
                names.Remove(reader.GetString()!);
            }
        }

        (_state, _left) = (reader.CurrentState, all[(int)reader.BytesConsumed..].ToArray());
    }
}
