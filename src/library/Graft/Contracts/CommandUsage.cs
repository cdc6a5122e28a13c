using System.Text;

namespace Graft;

/// <summary>
/// What a series of commands has used: everything that a release must preserve for the commands to keep their meaning.
/// <see cref="ContractComparison"/> checks a release against it.
/// </summary>
/// <remarks>
/// The facts only accumulate, and depend on nothing but the commands and the contracts. They form a graph with the
/// structure of the contract, so their size doesn't depend on the number of commands.
/// <code>
/// usage   number of shapes · shapes · member: the command
/// shape   types u64 · has instances u8 · has extension data u8 · discriminator · key · element · properties
///         · variants · count · for each enum member: number i64 · name
/// member  name · is set u8 · is omitted u8 · has null u8 · default · shape
/// </code>
/// Lists, strings and references to shapes are encoded as in a <see cref="CommandContract"/>.
/// </remarks>
internal sealed class CommandUsage
{
    private int _changes;

    internal UsedMember Root { get; private set; } = new("");

    /// <summary>The contract that gives the next commands their meaning, or null if they aren't scanned.</summary>
    internal CommandContract? Contract { get; private set; }

    /// <summary>Returns the usage of commands that use everything in a contract.</summary>
    /// <param name="contract">The contract.</param>
    /// <param name="omitsOptional">Whether some of the commands omit each optional property.</param>
    internal static CommandUsage Everything(CommandContract contract, bool omitsOptional)
    {
        Dictionary<JsonShape, UsedShape> objects = [];
        return new CommandUsage { Root = Use(contract.Root, []) };

        UsedMember Use(ShapeMember member, JsonShape[] path)
        {
            var used = new UsedMember(member.Name)
            {
                IsSet = true,
                IsOmitted = omitsOptional && !member.IsRequired && !member.HasUnknownDefault,
                HasNull = member.Nulls == NullHandling.Allowed,
                Default = member.Default,
            };
            if (member.Shape is { } shape)
            {
                used.Value = objects.GetValueOrDefault(shape) ?? (path.Contains(shape) ? null : UseShape(shape, path));
            }

            return used;
        }

        UsedShape UseShape(JsonShape shape, JsonShape[] path)
        {
            var node = new UsedShape(shape)
            {
                Types = EquivalentTypes.OfAllValues(shape.Type),
                HasInstances = shape.Kind == ShapeKind.Object && !shape.Has(ShapeOptions.IsAbstract),
                HasExtensionData = shape.Has(ShapeOptions.AcceptsUnknownProperties),
                Discriminator = shape.Discriminator,
            };
            if (shape.Kind == ShapeKind.Object)
            {
                objects[shape] = node;
            }

            path = [.. path, shape];
            (node.Key, node.Element) = (Use(shape.Key, path), Use(shape.Element, path));
            node.Properties.AddRange(
                shape.Properties.Where(static each => !each.IsIgnored).Select(each => Use(each, path))
            );
            node.Variants.AddRange(shape.Variants.Select(each => Use(each, path)));
            node.Numbers.AddRange(shape.Variants.Count == 0 ? shape.Numbers : []);
            return node;
        }
    }

    /// <summary>Reads the output of <see cref="Write"/>. The usage has no <see cref="Contract"/> yet.</summary>
    /// <exception cref="InvalidDataException">The input is malformed.</exception>
    internal static CommandUsage Read(Stream content)
    {
        using var reader = new BinaryReader(content, Encoding.UTF8, leaveOpen: true);
        List<UsedShape?> nodes = [null];
        try
        {
            int count = (int)Math.Min(reader.Read7BitEncodedInt(), content.Length);
            nodes.AddRange(Enumerable.Range(0, count).Select(static _ => new UsedShape(null)));
            foreach (UsedShape node in nodes.OfType<UsedShape>())
            {
                node.Types = (JsonTypes)reader.ReadUInt64();
                (node.HasInstances, node.HasExtensionData) = (reader.ReadBoolean(), reader.ReadBoolean());
                (node.Discriminator, node.Key, node.Element) = (reader.ReadString(), ReadMember(), ReadMember());
                ReadList(node.Properties, ReadMember);
                ReadList(node.Variants, ReadMember);
                ReadList(node.Numbers, () => new EnumValue(reader.ReadInt64(), reader.ReadString()));
            }

            return new CommandUsage { Root = ReadMember() };
        }
        catch (Exception malformed) when (malformed is FormatException or ArgumentOutOfRangeException)
        {
            throw new InvalidDataException("The snapshot is invalid: its command history can't be parsed.", malformed);
        }

        UsedMember ReadMember() =>
            new(reader.ReadString())
            {
                IsSet = reader.ReadBoolean(),
                IsOmitted = reader.ReadBoolean(),
                HasNull = reader.ReadBoolean(),
                Default = reader.ReadString() is { Length: > 0 } value ? value : null,
                Value = nodes[reader.Read7BitEncodedInt()],
            };

        void ReadList<T>(List<T> items, Func<T> read)
        {
            for (int left = reader.Read7BitEncodedInt(); left > 0; left--)
            {
                items.Add(read());
            }
        }
    }

    internal void Write(BinaryWriter writer)
    {
        List<UsedShape> nodes = ListNodes();
        writer.Write7BitEncodedInt(nodes.Count);
        foreach (UsedShape node in nodes)
        {
            writer.Write((ulong)node.Types);
            writer.Write(node.HasInstances);
            writer.Write(node.HasExtensionData);
            writer.Write(node.Discriminator);
            WriteMember(node.Key);
            WriteMember(node.Element);
            WriteList(node.Properties, WriteMember);
            WriteList(node.Variants, WriteMember);
            WriteList(node.Numbers, value =>
            {
                writer.Write(value.Number);
                writer.Write(value.Name);
            });
        }

        WriteMember(Root);

        void WriteMember(UsedMember used)
        {
            writer.Write(used.Name);
            writer.Write(used.IsSet);
            writer.Write(used.IsOmitted);
            writer.Write(used.HasNull);
            writer.Write(used.Default ?? "");
            writer.Write7BitEncodedInt(used.Value is null ? 0 : nodes.IndexOf(used.Value) + 1);
        }

        void WriteList<T>(List<T> items, Action<T> write)
        {
            writer.Write7BitEncodedInt(items.Count);
            items.ForEach(write);
        }
    }

    /// <summary>Adds what a command uses according to the <see cref="Contract"/>.</summary>
    /// <param name="command">The command.</param>
    /// <param name="unreadable">The result of <see cref="CommandContract.FindUnreadable"/>.</param>
    /// <returns>Whether the command used anything new.</returns>
    internal bool Add(ReadOnlySpan<byte> command, out string? unreadable)
    {
        int before = _changes;
        unreadable = Contract is null ? null : new CommandScanner(command, this).Scan(Contract);
        return _changes != before;
    }

    /// <summary>Sets the <see cref="Contract"/>.</summary>
    /// <remarks>
    /// A node that the contract reads as several shapes is copied for each. Otherwise a fact about one shape would be
    /// demanded of the others.
    /// </remarks>
    internal void Bind(CommandContract? contract)
    {
        Dictionary<(UsedShape, JsonShape?), UsedShape> copies = [];
        (Root, Contract) = (Copy(Root, contract?.Root, -1), contract);

        UsedMember Copy(UsedMember used, ShapeMember? member, int position) =>
            new(used.Name)
            {
                Position = position,
                IsSet = used.IsSet,
                IsOmitted = used.IsOmitted,
                HasNull = used.HasNull,
                Default = used.Default,
                Value = used.Value is { } node ? CopyShape(node, member?.Shape) : null,
            };

        UsedShape CopyShape(UsedShape node, JsonShape? shape)
        {
            if (copies.TryGetValue((node, shape), out UsedShape? copy))
            {
                return copy;
            }

            copies[(node, shape)] = copy = new UsedShape(shape)
            {
                Types = node.Types,
                HasInstances = node.HasInstances,
                HasExtensionData = node.HasExtensionData,
                Discriminator = node.Discriminator,
            };
            (copy.Key, copy.Element) = (Copy(node.Key, shape?.Key, -1), Copy(node.Element, shape?.Element, -1));
            foreach (UsedMember used in node.Properties)
            {
                int position = shape?.FindProperty(used.Name) ?? -1;
                copy.Properties.Add(Copy(used, position < 0 ? null : shape!.Properties[position], position));
            }

            copy.Variants.AddRange(node.Variants.Select(used => Copy(used, shape?.FindVariant(used.Name), -1)));
            copy.Numbers.AddRange(node.Numbers);
            return copy;
        }
    }

    /// <summary>Records the defaults that a release gives to omitted properties, unless they have one.</summary>
    internal void AdoptDefaults(CommandContract contract)
    {
        foreach ((UsedMember member, ShapeMember declared, _) in Match(contract).ToArray())
        {
            if (member.Value is not { HasInstances: true } node || declared.Shape is not { } shape)
            {
                continue;
            }

            for (int i = 0; i < shape.Properties.Count; i++)
            {
                if (
                    shape.Properties[i] is { Default: { } value } property
                    && (node.FindProperty(shape, i) ?? node.AddProperty(property.Name))
                        is { IsOmitted: true, Default: null } used
                )
                {
                    used.Default = value;
                    AdoptEnumMember(node, used, property);
                }
            }
        }
    }

    /// <summary>Pairs each used member with the member of a contract that reads it, and names that member.</summary>
    internal IEnumerable<(UsedMember Used, ShapeMember Declared, string Place)> Match(CommandContract contract)
    {
        HashSet<(UsedShape, JsonShape)> visited = [];
        var left = new Queue<(UsedMember Used, ShapeMember Declared, string Place)>();
        left.Enqueue((Root, contract.Root, "the command"));
        while (left.TryDequeue(out (UsedMember Used, ShapeMember Declared, string Place) next))
        {
            yield return next;
            if (next.Used.Value is not { } node || next.Declared.Shape is not { } shape || !visited.Add((node, shape)))
            {
                continue;
            }

            left.Enqueue((node.Key, shape.Key, $"the keys of {next.Place}"));
            left.Enqueue((node.Element, shape.Element, $"the elements of {next.Place}"));
            foreach (UsedMember used in node.Properties)
            {
                if (shape.FindProperty(used.Name) is >= 0 and int position)
                {
                    left.Enqueue((used, shape.Properties[position], shape.Describe("property", used.Name)));
                }
            }

            foreach (UsedMember used in node.Variants)
            {
                if (shape.FindVariant(used.Name) is { } variant)
                {
                    left.Enqueue((used, variant, shape.Describe("kind", used.Name)));
                }
            }
        }
    }

    /// <summary>Counts a new fact, for <see cref="Add"/>. Returns true, so that it can set a flag.</summary>
    internal bool Change()
    {
        _changes++;
        return true;
    }

    /// <summary>Returns the node for the first value of a member.</summary>
    /// <remarks>All objects of one type share a node, which keeps the graph finite for recursive types.</remarks>
    internal UsedShape CreateNode(JsonShape shape)
    {
        Change();
        return (shape.Kind == ShapeKind.Object ? ListNodes().Find(node => node.Shape == shape) : null) ?? new(shape);
    }

    // The JSON of an enum's default is only a number, which a later release may give to another member.
    private static void AdoptEnumMember(UsedShape owner, UsedMember used, ShapeMember property)
    {
        if (
            property.Shape is { Kind: ShapeKind.Enum } shape
            && long.TryParse(property.Default, provider: null, out long number)
        )
        {
            UsedShape node = used.Value ??= new(
                used.Position < 0 ? null : owner.Shape!.Properties[used.Position].Shape
            );
            node.Numbers.AddRange(shape.Numbers.FindAll(each => each.Number == number && !node.Numbers.Contains(each)));
        }
    }

    // The order depends only on the graph, so it is the same after a restore from a snapshot.
    private List<UsedShape> ListNodes()
    {
        List<UsedShape> nodes = Root.Value is { } root ? [root] : [];
        HashSet<UsedShape> known = [.. nodes];
        for (int i = 0; i < nodes.Count; i++)
        {
            nodes.AddRange(nodes[i].Members.Select(static used => used.Value).OfType<UsedShape>().Where(known.Add));
        }

        return nodes;
    }
}
