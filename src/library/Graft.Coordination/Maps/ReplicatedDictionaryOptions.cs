using System.Text;

namespace Graft.Coordination;

/// <summary>
/// The size limits of a replicated dictionary. Each write carries the limits of the sending application.
/// </summary>
/// <remarks>Every node keeps all entries in memory, and writes all of them to each snapshot.</remarks>
public sealed class ReplicatedDictionaryOptions
{
    private const int NameBytesMax = 128;

    /// <summary>The maximum number of entries. A write that would exceed this limit is rejected.</summary>
    public long EntriesMax { get; set; } = 1_000_000;

    /// <summary>
    /// The maximum total size of keys and values in bytes, counting an extra 128 bytes per entry. A write that would
    /// exceed this limit is rejected.
    /// </summary>
    public long BytesMax { get; set; } = 256 << 20;

    /// <exception cref="ArgumentException">The name or an option is out of range.</exception>
    internal MapLimits Check(string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (name[0] == '$' || Encoding.UTF8.GetByteCount(name) > NameBytesMax)
        {
            throw new ArgumentException(
                $"Invalid dictionary name '{name}'. A name must be at most {NameBytesMax} bytes long and must not "
                    + $"start with '$'.",
                nameof(name)
            );
        }

        if (EntriesMax < 1 || BytesMax < 1)
        {
            throw new ArgumentException(
                $"EntriesMax ({EntriesMax}) and BytesMax ({BytesMax}) of '{name}' must be positive.",
                paramName: null
            );
        }

        return new MapLimits(EntriesMax, BytesMax, Evicts: false);
    }
}
