using System.Text.Json;

namespace Graft;

/// <summary>
/// Describes the JSON commands that one release of an application can read, so that another release can check without
/// the types (docs/internals/node.md, V4). Thread-safe.
/// </summary>
/// <remarks>
/// <code>
/// contract  format u8 (1) · number of shapes · shapes; the first is the command's · description
/// shape     kind u8 · options u8 · key · element · discriminator · properties · variants
/// list      count · for each: name · shape · required u8
/// </code>
/// Numbers and strings have <see cref="BinaryWriter"/>'s 7-bit encoding. A shape is referenced by its position plus
/// one, or by zero if it is null or a scalar. The description is the whole contract as <see cref="ContractText"/>.
/// Release 0.6.0 reads and writes only the shapes before the description, which contain just the names.
/// </remarks>
internal sealed class CommandContract
{
    private const byte Format = 1;

    /// <summary>Options that accept whatever an application's serializer options may accept.</summary>
    internal static readonly JsonReaderOptions ReaderOptions = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
        MaxDepth = 256,
    };

    internal CommandContract(JsonShape? root)
        : this(root, [.. EncodeNames(root), .. ContractText.Encode(root, isIndented: false)], isComplete: true) { }

    private CommandContract(JsonShape? root, byte[] encoded, bool isComplete) =>
        (Root, Encoded, IsComplete) = (new ShapeMember("", root), encoded, isComplete);

    /// <summary>
    /// Precedes the value of a property that is <em>unset</em>: equal to the default that the writer declares. The
    /// value is still stored, so a later change of the default doesn't change the command. The mark is whitespace, so
    /// releases that don't know it read the same JSON as without it.
    /// </summary>
    internal static ReadOnlySpan<byte> UnsetMark => "\t\r"u8;

    /// <summary>The suffix of a command that a node has validated.</summary>
    internal static ReadOnlySpan<byte> ValidatedMark => "\t\n"u8;

    internal ShapeMember Root { get; }

    internal byte[] Encoded { get; }

    /// <summary>Whether the contract describes values too, unlike one of release 0.6.0.</summary>
    internal bool IsComplete { get; }

    /// <summary>Parses <see cref="Encoded"/>. Returns null if the input is malformed or has a later format.</summary>
    internal static CommandContract? TryRead(byte[] bytes)
    {
        using var reader = new BinaryReader(new MemoryStream(bytes));
        try
        {
            if (reader.ReadByte() != Format)
            {
                return null;
            }

            JsonShape? names = ReadNames(reader);
            ReadOnlyMemory<byte> description = bytes.AsMemory((int)reader.BaseStream.Position);
            return description.IsEmpty
                ? new CommandContract(names, bytes, isComplete: false)
                : new CommandContract(ContractText.Decode(description), bytes, isComplete: true);
        }
        catch (Exception malformed) when (malformed is IOException or FormatException or ArgumentOutOfRangeException)
        {
            return null;
        }
    }

    internal bool IsEncodedAs(byte[]? bytes) => Encoded.AsSpan().SequenceEqual(bytes);

    /// <summary>
    /// Returns why the release can't read a command, as a phrase whose subject is the release, or null if it can.
    /// </summary>
    internal string? FindUnreadable(ReadOnlySpan<byte> command) => new CommandScanner(command).Scan(this);

    /// <summary>Returns a copy of a command without removed properties, and without unknown, unset ones.</summary>
    /// <param name="command">The command.</param>
    /// <param name="unreadable">The result of <see cref="FindUnreadable"/>.</param>
    internal byte[] Strip(ReadOnlySpan<byte> command, out string? unreadable)
    {
        byte[] stripped = command.ToArray();
        unreadable = new CommandScanner(command, stripped: stripped).Scan(this);
        return stripped;
    }

    /// <summary>Returns a phrase about a removed kind or enum member that a command uses, or null.</summary>
    internal string? FindRemovedUse(ReadOnlySpan<byte> command)
    {
        var scanner = new CommandScanner(command);
        scanner.Scan(this);
        return scanner.RemovedUse;
    }

    /// <inheritdoc cref="CommandScanner.OmitsUnknownDefault"/>
    internal bool OmitsUnknownDefault(ReadOnlySpan<byte> command)
    {
        var scanner = new CommandScanner(command);
        scanner.Scan(this);
        return scanner.OmitsUnknownDefault;
    }

    private static JsonShape? ReadNames(BinaryReader reader)
    {
        int count = (int)Math.Min(reader.Read7BitEncodedInt(), reader.BaseStream.Length);
        List<JsonShape?> shapes = [null, .. Enumerable.Range(0, count).Select(static _ => new JsonShape())];
        foreach (JsonShape shape in shapes.OfType<JsonShape>())
        {
            (shape.Kind, shape.Options) = ((ShapeKind)reader.ReadByte(), (ShapeOptions)reader.ReadByte());
            shape.Key = new ShapeMember("", shapes[reader.Read7BitEncodedInt()]);
            shape.Element = new ShapeMember("", shapes[reader.Read7BitEncodedInt()]);
            shape.Discriminator = reader.ReadString();

            // These contracts don't record whether references are preserved.
            shape.Options |= ShapeOptions.PreservesReferences;
            foreach (List<ShapeMember> members in (List<ShapeMember>[])[shape.Properties, shape.Variants])
            {
                for (int left = reader.Read7BitEncodedInt(); left > 0; left--)
                {
                    members.Add(new(reader.ReadString(), shapes[reader.Read7BitEncodedInt()], reader.ReadBoolean()));
                }
            }
        }

        return shapes.ElementAtOrDefault(1);
    }

    private static byte[] EncodeNames(JsonShape? root)
    {
        List<JsonShape> shapes = [];
        Dictionary<JsonShape, int> references = [];
        using var body = new MemoryStream();
        using var writer = new BinaryWriter(body);
        ReferenceTo(root);
        for (int i = 0; i < shapes.Count; i++)
        {
            JsonShape shape = shapes[i];
            writer.Write((byte)shape.Kind);
            writer.Write((byte)shape.Options);
            writer.Write7BitEncodedInt(ReferenceTo(shape.Key.Shape));
            writer.Write7BitEncodedInt(ReferenceTo(shape.Element.Shape));
            writer.Write(shape.Discriminator);
            foreach (List<ShapeMember> members in (List<ShapeMember>[])[shape.Properties, shape.Variants])
            {
                writer.Write7BitEncodedInt(members.Count);
                foreach (ShapeMember member in members)
                {
                    writer.Write(member.Name);
                    writer.Write7BitEncodedInt(ReferenceTo(member.Shape));
                    writer.Write(member.IsRequired);
                }
            }
        }

        // The number of shapes is known only now.
        byte[] encodedShapes = body.ToArray();
        body.SetLength(0);
        writer.Write(Format);
        writer.Write7BitEncodedInt(shapes.Count);
        writer.Write(encodedShapes);
        return body.ToArray();

        int ReferenceTo(JsonShape? shape)
        {
            if (shape is null or { Kind: > ShapeKind.Enum })
            {
                return 0;
            }

            if (references.TryAdd(shape, shapes.Count + 1))
            {
                shapes.Add(shape);
            }

            return references[shape];
        }
    }
}
