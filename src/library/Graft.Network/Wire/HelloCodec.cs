using System.Text;
using System.Text.Unicode;
using Graft.Consensus;

namespace Graft.Network;

/// <summary>
/// Encodes the bodies of hello, welcome and refusal frames (docs/internals/wire-format.md, section 3).
/// </summary>
/// <remarks>Parsers ignore trailing bytes, which is where later versions add fields.</remarks>
internal static class HelloCodec
{
    private const byte HasNode = 1;
    private const byte HasExpected = 2;
    private const byte HasProof = 1;

    internal static int Write(Hello hello, Span<byte> destination)
    {
        var writer = new WireWriter(destination);
        writer.Write(hello.Versions.Min);
        writer.Write(hello.Versions.Max);
        writer.Write(hello.Features);
        writer.Write(hello.Cluster.Value);
        writer.Write((byte)((hello.Node is null ? 0 : HasNode) | (hello.Expected is null ? 0 : HasExpected)));
        writer.Write(hello.Node?.Value ?? 0);
        writer.Write(hello.Incarnation.Value);
        writer.Write(hello.Expected?.Value ?? 0);
        WriteAddress(ref writer, hello.Advertised);
        writer.Write(hello.Epoch.Value);

        // An optional field is also written if a later one is.
        bool hasStart = hello.Log.Start != 0 || hello.SelectsGroup;
        bool hasTarget = hasStart || hello.Target is not null;
        bool hasLog = hasTarget || hello.Log != default;
        if (hello.Login is { } login)
        {
            writer.Write((byte)login.Kind);
            WriteShort(ref writer, login.Name);
            WriteNonce(ref writer, login.Nonce);
        }
        else if (hasLog)
        {
            writer.Write((byte)0);
        }

        if (hasLog)
        {
            writer.Write(hello.Log.Found);
            writer.Write(hello.Log.Durable);
        }

        if (hasTarget)
        {
            WriteAddress(ref writer, hello.Target);
        }

        if (hasStart)
        {
            writer.Write(hello.Log.Start);
        }

        if (hello.SelectsGroup)
        {
            writer.Write(hello.Group?.Value ?? 0);
            WriteShort(ref writer, hello.GroupName ?? "");
        }

        return writer.Position;
    }

    /// <summary>Parses the body of a Hello frame. Returns null for malformed input, and never throws.</summary>
    internal static Hello? TryReadHello(ConnectionKind kind, ReadOnlySpan<byte> source)
    {
        var reader = new WireReader(source);
        var versions = new VersionRange(reader.ReadUInt16(), reader.ReadUInt16());
        ulong features = reader.ReadUInt64();
        var cluster = new ClusterId(reader.ReadUInt64());
        byte flags = reader.ReadByte();
        ulong node = reader.ReadUInt64();
        uint incarnation = reader.ReadUInt32();
        ulong expected = reader.ReadUInt64();
        NodeAddress? advertised = ReadAddress(ref reader);
        var epoch = new Epoch(reader.ReadUInt64());
        WireReader rest = reader;
        Login? login = ReadLogin(ref rest);
        LogExtent log =
            !rest.HasFailed && rest.Remaining >= 2 * sizeof(ulong)
                ? new LogExtent(rest.ReadUInt64(), rest.ReadUInt64())
                : default;

        NodeAddress? target = rest.Remaining > 0 ? ReadAddress(ref rest) : null;
        log = rest.Remaining >= sizeof(ulong) ? log with { Start = rest.ReadUInt64() } : log;
        bool hasGroupFields = rest.Remaining > sizeof(ulong);
        GroupId? group = ReadGroup(ref rest);
        ReadOnlySpan<byte> groupName = rest.ReadBytes(rest.ReadByte());
        bool selectsByName = hasGroupFields && group is null && !rest.HasFailed;

        // Only call connections may omit the node id, and a running node always has an incarnation.
        bool isNode = (flags & HasNode) != 0;
        bool isValid =
            !reader.HasFailed
            && versions.Min <= versions.Max
            && (flags & ~(HasNode | HasExpected)) == 0
            && (isNode || (kind == ConnectionKind.Call && node == 0 && incarnation == 0))
            && (!isNode || incarnation != 0)
            && ((flags & HasExpected) != 0 || expected == 0);
        return isValid
            ? new Hello
            {
                Kind = kind,
                Versions = versions,
                Features = features,
                Cluster = cluster,
                Node = isNode ? new NodeId(node) : null,
                Incarnation = new Incarnation(incarnation),
                Expected = (flags & HasExpected) != 0 ? new NodeId(expected) : null,
                Advertised = advertised,
                Epoch = epoch,
                Login = login,
                Log = log,
                Target = target,
                Group = group,
                GroupName = groupName.IsEmpty && !selectsByName ? null : Encoding.UTF8.GetString(groupName),
            }
            : null;
    }

    internal static int Write(Welcome welcome, Span<byte> destination)
    {
        var writer = new WireWriter(destination);
        writer.Write(welcome.Version);
        writer.Write(welcome.Features);
        writer.Write(welcome.Cluster.Value);
        writer.Write(welcome.Node.Value);
        writer.Write(welcome.Incarnation.Value);
        WriteAddress(ref writer, welcome.Advertised);
        writer.Write(welcome.Proof.IsEmpty ? (byte)0 : HasProof);
        writer.Write(welcome.Proof.Span);
        writer.Write((uint)Math.Clamp(welcome.ElectionTimeout.TotalMicroseconds, 0, uint.MaxValue));
        if (welcome.Start != 0 || welcome.Group is not null)
        {
            writer.Write(welcome.Start);
        }

        if (welcome.Group is { } group)
        {
            writer.Write(group.Value);
        }

        return writer.Position;
    }

    /// <summary>Parses the body of a Welcome frame. Returns null for malformed input, and never throws.</summary>
    internal static Welcome? TryReadWelcome(ReadOnlySpan<byte> source)
    {
        var reader = new WireReader(source);
        var welcome = new Welcome
        {
            Version = reader.ReadUInt16(),
            Features = reader.ReadUInt64(),
            Cluster = new ClusterId(reader.ReadUInt64()),
            Node = new NodeId(reader.ReadUInt64()),
            Incarnation = new Incarnation(reader.ReadUInt32()),
            Advertised = ReadAddress(ref reader),
            Proof =
                reader.Remaining > 0 && reader.ReadByte() == HasProof
                    ? reader.ReadBytes(LoginKeys.Size).ToArray()
                    : default,
            ElectionTimeout = TimeSpan.FromMicroseconds(reader.Remaining >= sizeof(uint) ? reader.ReadUInt32() : 0),
            Start = reader.Remaining >= sizeof(ulong) ? reader.ReadUInt64() : 0,
            Group = ReadGroup(ref reader),
        };
        return reader.HasFailed || welcome.Incarnation == Incarnation.Unknown ? null : welcome;
    }

    internal static int Write(HelloRefusal refusal, Span<byte> destination)
    {
        var writer = new WireWriter(destination);
        writer.Write((ushort)refusal.Code);
        writer.Write(refusal.Said);
        writer.Write(refusal.Held);
        WriteText(ref writer, refusal.Text);
        return writer.Position;
    }

    /// <summary>
    /// Parses a refusal, preserving an unknown refusal code. Returns null for malformed input, and never throws.
    /// </summary>
    internal static HelloRefusal? TryReadRefusal(ReadOnlySpan<byte> source)
    {
        var reader = new WireReader(source);
        var code = (RefusalCode)reader.ReadUInt16();
        ulong senderValue = reader.ReadUInt64();
        ulong acceptorValue = reader.ReadUInt64();
        string text = ReadText(ref reader);
        return reader.HasFailed ? null : new HelloRefusal(code, senderValue, acceptorValue, text);
    }

    /// <summary>Writes a message as length (2) and UTF-8, truncated to 512 bytes at a character boundary.</summary>
    internal static void WriteText(ref WireWriter writer, string text)
    {
        Span<byte> bytes = stackalloc byte[HelloRefusal.TextBytesMax];
        Utf8.FromUtf16(text, bytes, out _, out int written);
        writer.Write((ushort)written);
        writer.Write(bytes[..written]);
    }

    internal static string ReadText(ref WireReader reader)
    {
        int length = reader.ReadUInt16();
        if (length > HelloRefusal.TextBytesMax)
        {
            reader.Fail();
        }

        // Invalid UTF-8 becomes replacement characters. The message is only displayed, so that is harmless.
        return Encoding.UTF8.GetString(reader.ReadBytes(length));
    }

    private static GroupId? ReadGroup(ref WireReader reader) =>
        reader.Remaining >= sizeof(ulong) && reader.ReadUInt64() is > 0 and ulong id ? new GroupId(id) : null;

    private static void WriteAddress(ref WireWriter writer, NodeAddress? address) =>
        WriteShort(ref writer, address?.ToString() ?? "");

    private static void WriteNonce(ref WireWriter writer, UInt128 nonce)
    {
        writer.Write((ulong)(nonce >> 64));
        writer.Write((ulong)(nonce & ulong.MaxValue));
    }

    // A sender without a login writes nothing or a zero. A malformed login is treated as absent, and therefore grants
    // no access.
    private static Login? ReadLogin(ref WireReader reader)
    {
        if (reader.HasFailed || reader.Remaining == 0 || reader.ReadByte() is not (> 0 and var kind))
        {
            return null;
        }

        ReadOnlySpan<byte> name = reader.ReadBytes(reader.ReadByte());
        ulong high = reader.ReadUInt64();
        ulong low = reader.ReadUInt64();
        return reader.HasFailed || name.IsEmpty || name.Length > Login.NameBytesMax || !Utf8.IsValid(name)
            ? null
            : new Login((LoginKind)kind, Encoding.UTF8.GetString(name), new UInt128(high, low));
    }

    private static void WriteShort(ref WireWriter writer, string text)
    {
        int length = Encoding.UTF8.GetByteCount(text);
        writer.Write((byte)length);
        Encoding.UTF8.GetBytes(text, writer.Skip(length));
    }

    private static NodeAddress? ReadAddress(ref WireReader reader)
    {
        int length = reader.ReadByte();
        ReadOnlySpan<byte> bytes = reader.ReadBytes(length);
        if (reader.HasFailed || length == 0)
        {
            return null;
        }

        if (Utf8.IsValid(bytes) && NodeAddress.TryParse(Encoding.UTF8.GetString(bytes), out NodeAddress address, out _))
        {
            return address;
        }

        reader.Fail();
        return null;
    }
}
