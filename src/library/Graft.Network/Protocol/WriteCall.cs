namespace Graft.Network;

/// <summary>The request body of <see cref="CallMethod.Write"/>.</summary>
/// <remarks>
/// <code>
/// form u8 · flags u8 (bit 0: local only, bit 1: request digest, bit 2: contract) · session varint · sequence varint
/// · answered below varint · [request digest u64] · [length u32 · the writer's contract] · command: the rest
/// </code>
/// </remarks>
/// <param name="Form">The kind of write.</param>
/// <param name="Options">The session and sequence number. The deadline is that of the call.</param>
/// <param name="Command">The command. After parsing, this is a slice of the request body.</param>
internal readonly record struct WriteCall(WriteForm Form, WriteOptions Options, ReadOnlyMemory<byte> Command)
{
    /// <summary>The form that creates and deletes named groups. Only nodes may send it.</summary>
    internal const WriteForm NameForm = (WriteForm)13;

    /// <summary>The form that records a member's command contract. Only nodes may send it.</summary>
    internal const WriteForm ContractForm = (WriteForm)14;

    private const byte LocalOnly = 1;
    private const byte HasDigest = 2;
    private const byte HasContract = 4;
    private const int HeadMax = 14 + (3 * WireWriter.VarintBytesMax);

    /// <summary>Serializes the request to its wire format.</summary>
    public byte[] Encode()
    {
        Span<byte> head = stackalloc byte[HeadMax];
        var writer = new WireWriter(head);
        writer.Write((byte)Form);
        int flags = (Options.IsLocalOnly ? LocalOnly : 0) | (Options.RequestDigest != 0 ? HasDigest : 0);
        writer.Write((byte)(flags | (Options.WriterContract is null ? 0 : HasContract)));
        writer.WriteVarint(Options.Session);
        writer.WriteVarint(Options.Sequence);
        writer.WriteVarint(Options.AnsweredBelow);
        if (Options.RequestDigest != 0)
        {
            writer.Write(Options.RequestDigest);
        }

        ReadOnlySpan<byte> contract = Options.WriterContract;
        if (Options.WriterContract is not null)
        {
            writer.Write((uint)contract.Length);
        }

        return [.. head[..writer.Position], .. contract, .. Command.Span];
    }

    /// <summary>Tries to parse the output of <see cref="Encode"/>. Never throws.</summary>
    public static bool TryRead(ReadOnlyMemory<byte> body, out WriteCall call)
    {
        var reader = new WireReader(body.Span);
        byte form = reader.ReadByte();
        byte flags = reader.ReadByte();
        var options = new WriteOptions
        {
            IsLocalOnly = (flags & LocalOnly) != 0,
            Session = reader.ReadVarint(),
            Sequence = reader.ReadVarint(),
            AnsweredBelow = reader.ReadVarint(),
            RequestDigest = (flags & HasDigest) != 0 ? reader.ReadUInt64() : 0,
            WriterContract =
                (flags & HasContract) != 0
                    ? reader.ReadBytes(int.CreateSaturating(reader.ReadUInt32())).ToArray()
                    : null,
        };
        call = new WriteCall((WriteForm)form, options, reader.HasFailed ? default : body[reader.Position..]);
        return !reader.HasFailed
            && (WriteForm)form is (>= WriteForm.Command and <= WriteForm.SkipEntry) or NameForm or ContractForm
            && flags <= (LocalOnly | HasDigest | HasContract);
    }
}
