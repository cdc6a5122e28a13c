using System.IO.Compression;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Graft.Profile;

/// <summary>Builds a profile (a .mibc file) from a recording.</summary>
internal sealed class Profile(Recording recording)
{
    private const byte ByReference = (byte)SignatureTypeCode.ByReference;
    private const byte GenericInstance = (byte)SignatureTypeCode.GenericTypeInstance;
    private const byte ValueType = (byte)SignatureTypeKind.ValueType;
    private const byte Class = (byte)SignatureTypeKind.Class;

    private readonly References _references = new();
    private readonly MethodBodyStreamEncoder _bodies = new(new BlobBuilder());
    private readonly Dictionary<ulong, Found<EntityHandle>?> _methods = [];
    private readonly SortedDictionary<string, InstructionEncoder> _groups = new(StringComparer.Ordinal);

    private MetadataBuilder Metadata => _references.Metadata;

    /// <summary>Adds a method and any recorded instrumentation data to the profile.</summary>
    /// <param name="id">The method's ID in the recording.</param>
    /// <param name="isGeneric">
    /// True to accept only methods with type arguments, false to accept only methods without.
    /// </param>
    /// <returns>Whether the method was added.</returns>
    internal bool TryAdd(ulong id, bool isGeneric)
    {
        if (
            !recording.Methods.TryGetValue(id, out LoadedMethod? loaded)
            || !recording.Types.TryGetValue(loaded.Type, out LoadedType? owner)
            || owner.Arguments.Length + loaded.Arguments.Length > 0 != isGeneric
            || (!isGeneric && !recording.Counts.ContainsKey(id))
            || Method(id) is not { } method
        )
        {
            return false;
        }

        string first = method.Assemblies[0];
        string name = string.Concat(
            method
                .Assemblies.Distinct()
                .Order(StringComparer.Ordinal)
                .Where(each => each != first)
                .Prepend(first)
                .Select(static each => each + ";")
        );
        if (!_groups.TryGetValue(name, out InstructionEncoder group))
        {
            _groups.Add(name, group = new(new BlobBuilder()));
        }

        group.OpCode(ILOpCode.Ldtoken);
        group.Token(method.Value);
        if (recording.Counts.TryGetValue(id, out MemoryStream? counts))
        {
            group.LoadString(Metadata.GetOrAddUserString("InstrumentationDataStart"));
            new Counts(counts.ToArray()).CopyTo(
                group,
                each => Type(each) is { } type ? _references.Token(type.Value) : default,
                each => Method(each)?.Value ?? default
            );
            group.LoadString(Metadata.GetOrAddUserString("InstrumentationDataEnd"));
        }

        group.OpCode(ILOpCode.Pop);
        return true;
    }

    internal void Write(string path)
    {
        var signature = new BlobBuilder();
        new BlobEncoder(signature).MethodSignature().Parameters(0, static type => type.Void(), static _ => { });
        BlobHandle noParameters = Metadata.GetOrAddBlob(signature);
        var dictionary = new InstructionEncoder(new BlobBuilder());
        foreach ((string name, InstructionEncoder group) in _groups)
        {
            dictionary.LoadString(Metadata.GetOrAddUserString(name));
            dictionary.OpCode(ILOpCode.Ldtoken);
            dictionary.Token(Add("Assemblies_" + name, group));
            dictionary.OpCode(ILOpCode.Pop);
        }

        Add("AssemblyDictionary", dictionary);

        // Use a fixed ID, so that the same recording always produces the same file.
        var id = new BlobContentId(new Guid("6d1f8ae6-55a1-4f3b-8a40-6ff0c5f0a001"), 1);
        string file = Path.GetFileName(path);
        Metadata.AddModule(0, Metadata.GetOrAddString(file), Metadata.GetOrAddGuid(id.Guid), default, default);
        Metadata.AddAssembly(Metadata.GetOrAddString(file), new Version(0, 0), default, default, default, default);
        Metadata.AddTypeDefinition(
            default,
            default,
            Metadata.GetOrAddString("<Module>"),
            default,
            MetadataTokens.FieldDefinitionHandle(1),
            MetadataTokens.MethodDefinitionHandle(1)
        );
        var image = new BlobBuilder();
        new ManagedPEBuilder(
            PEHeaderBuilder.CreateLibraryHeader(),
            new MetadataRootBuilder(Metadata),
            _bodies.Builder,
            deterministicIdProvider: _ => id
        ).Serialize(image);

        File.Delete(path);
        using ZipArchive archive = ZipFile.Open(path, ZipArchiveMode.Create);
        ZipArchiveEntry entry = archive.CreateEntry(file + ".dll", CompressionLevel.SmallestSize);
        entry.LastWriteTime = new DateTimeOffset(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);
        using Stream content = entry.Open();
        image.WriteContentTo(content);

        MethodDefinitionHandle Add(string name, InstructionEncoder instructions) =>
            Metadata.AddMethodDefinition(
                MethodAttributes.Public | MethodAttributes.Static,
                MethodImplAttributes.IL,
                Metadata.GetOrAddString(name),
                noParameters,
                _bodies.AddMethodBody(instructions),
                default
            );
    }

    private Found<EntityHandle>? Method(ulong id)
    {
        if (!_methods.TryGetValue(id, out Found<EntityHandle>? method))
        {
            _methods.Add(id, method = FindMethod(id));
        }

        return method;
    }

    private Found<EntityHandle>? FindMethod(ulong id)
    {
        if (
            !recording.Methods.TryGetValue(id, out LoadedMethod? method)
            || MetadataTokens.EntityHandle(method.Token) is not { Kind: HandleKind.MethodDefinition } token
            || token.IsNil
            || Type(method.Type) is not { } owner
            || owner.Value[0] is not (ValueType or Class or GenericInstance)
            || recording.Module(recording.Types[method.Type].Module) is not { } module
        )
        {
            return null;
        }

        MethodDefinition definition = module.GetMethodDefinition((MethodDefinitionHandle)token);
        var signature = new BlobBuilder();
        if (!new SignatureCopy(module, module.GetBlobReader(definition.Signature), signature, _references).TryMethod())
        {
            return null;
        }

        EntityHandle handle = Metadata.AddMemberReference(
            _references.Token(owner.Value),
            Metadata.GetOrAddString(module.GetString(definition.Name)),
            Metadata.GetOrAddBlob(signature)
        );
        List<string> assemblies = [References.Name(module), .. owner.Assemblies];
        if (method.Arguments.Length > 0)
        {
            var arguments = new BlobBuilder();
            arguments.WriteByte((byte)SignatureKind.MethodSpecification);
            if (!TryWrite(method.Arguments, arguments, assemblies))
            {
                return null;
            }

            handle = Metadata.AddMethodSpecification(handle, Metadata.GetOrAddBlob(arguments));
        }

        return new(handle, [.. assemblies]);
    }

    /// <summary>Returns a type's signature encoding, or null if the type cannot be encoded.</summary>
    private Found<byte[]>? Type(ulong id)
    {
        if (!recording.Types.TryGetValue(id, out LoadedType? type))
        {
            return null;
        }

        var blob = new BlobBuilder();
        List<string> assemblies = [];
        if (type.IsArray || type.Element is ByReference or (byte)SignatureTypeCode.Pointer)
        {
            return
                type.Element != (byte)SignatureTypeCode.Array
                && type.Arguments is [ulong elementId]
                && Type(elementId) is { } element
                ? new([type.Element, .. element.Value], element.Assemblies)
                : null;
        }

        if (
            MetadataTokens.EntityHandle(type.Token) is not { Kind: HandleKind.TypeDefinition, IsNil: false } token
            || type.Element == (byte)SignatureTypeCode.FunctionPointer
            || recording.Module(type.Module) is not { } module
        )
        {
            return null;
        }

        TypeReferenceHandle reference = _references.Type(module, (TypeDefinitionHandle)token);
        if (
            type.Element
                is 0
                    or > (byte)SignatureTypeCode.Double
                    and not ((byte)SignatureTypeCode.IntPtr or (byte)SignatureTypeCode.UIntPtr)
            && !_references.IsCanon(reference)
        )
        {
            assemblies.Add(References.Name(module));
        }

        if (type.Arguments.Length > 0)
        {
            blob.WriteByte(GenericInstance);
        }

        blob.WriteByte(References.IsValueType(module, (TypeDefinitionHandle)token) ? ValueType : Class);
        blob.WriteCompressedInteger(CodedIndex.TypeDefOrRefOrSpec(reference));
        if (type.Arguments.Length > 0)
        {
            return TryWrite(type.Arguments, blob, assemblies) ? new(blob.ToArray(), [.. assemblies]) : null;
        }

        byte[] plain = blob.ToArray();
        _references.Remember(plain, reference);
        return new(plain, [.. assemblies]);
    }

    private bool TryWrite(ulong[] arguments, BlobBuilder blob, List<string> assemblies)
    {
        blob.WriteCompressedInteger(arguments.Length);
        foreach (ulong each in arguments)
        {
            if (Type(each) is not { } argument)
            {
                return false;
            }

            blob.WriteBytes(argument.Value);
            assemblies.AddRange(argument.Assemblies);
        }

        return true;
    }
}
