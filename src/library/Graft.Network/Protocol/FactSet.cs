using System.Text;

namespace Graft.Network;

/// <summary>The named facts in a <see cref="NodeVitals"/>. Adding a fact doesn't change the wire format.</summary>
internal sealed record FactSet
{
    /// <summary>The report's text field that is repeated for each fact, with the text <c>name=value</c>.</summary>
    internal const byte Field = 255;

    internal static readonly FactSet Empty = new();

    private const int ValueLengthMax = 4096;
    private const int LengthMax = 128 * 1024;

    // Each fact is preceded by a NUL. A single string gives the record value equality.
    private string Packed { get; init; } = "";

    /// <summary>Returns the latest value of a fact, or null if the set has none.</summary>
    internal string? Find(string name)
    {
        int start = Packed.LastIndexOf($"\0{name}=", StringComparison.Ordinal);
        if (start < 0)
        {
            return null;
        }

        start += name.Length + 2;
        return Packed.IndexOf('\0', start) is >= 0 and int end ? Packed[start..end] : Packed[start..];
    }

    internal FactSet With(string name, string value) =>
        With($"{name}={value[..Math.Min(value.Length, ValueLengthMax)]}");

    /// <summary>Adds the text of a <see cref="Field"/>, unless the set is far larger than any node's.</summary>
    internal FactSet With(string field) =>
        field.Length == 0 || Packed.Length > LengthMax
            ? this
            : new FactSet { Packed = $"{Packed}\0{field.Replace('\0', ' ')}" };

    internal FactSet With(FactSet later) => new() { Packed = Packed + later.Packed };

    internal byte[] Encode()
    {
        string[] facts = Packed.Split('\0', StringSplitOptions.RemoveEmptyEntries);
        byte[] fields = new byte[Encoding.UTF8.GetByteCount(Packed) + (3 * facts.Length)];
        var writer = new WireWriter(fields);
        foreach (string fact in facts)
        {
            byte[] utf8 = Encoding.UTF8.GetBytes(fact);
            int length = Math.Min(utf8.Length, ushort.MaxValue);
            writer.Write(Field);
            writer.Write((ushort)length);
            writer.Write(utf8.AsSpan(0, length));
        }

        return fields[..writer.Position];
    }
}
