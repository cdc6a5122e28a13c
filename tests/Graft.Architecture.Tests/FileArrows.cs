using System.Collections.Immutable;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using Types = System.Collections.Immutable.ImmutableArray<System.Reflection.Metadata.TypeDefinitionHandle>;

namespace Graft.Architecture.Tests;

/// <summary>
/// Finds the dependencies between a project's source files. The assembly shows which types are used and its debug
/// symbols show in which file, so a property named like a type isn't mistaken for that type. Uses of constants leave no
/// trace in an assembly and aren't found.
/// </summary>
internal sealed class FileArrows
{
    // Roslyn's TypeDefinitionDocuments record, which lists the files of a type without code, such as an enum.
    private static readonly Guid DocumentsOfType = new("932E74BC-DBA9-4478-8D46-0F32A7BAB3D3");

    private static readonly Dictionary<int, OperandType> Operands = typeof(OpCodes)
        .GetFields()
        .Select(static field => (OpCode)field.GetValue(null)!)
        .ToDictionary(static code => code.Value & 0xFFFF, static code => code.OperandType);

    private readonly PEReader _assembly;
    private readonly MetadataReader _metadata;
    private readonly MetadataReader _symbols;
    private readonly TypesOfSignature _signatures = new();
    private readonly Dictionary<TypeDefinitionHandle, string?> _files = [];
    private readonly HashSet<FileArrow> _found = [];

    private FileArrows(PEReader assembly, MetadataReader symbols)
    {
        _assembly = assembly;
        _metadata = assembly.GetMetadataReader();
        _symbols = symbols;
    }

    internal static IReadOnlyCollection<FileArrow> Of(PEReader assembly, MetadataReader symbols)
    {
        var arrows = new FileArrows(assembly, symbols);
        foreach (TypeDefinitionHandle type in arrows._metadata.TypeDefinitions)
        {
            arrows.AddType(type);
        }

        return arrows._found;
    }

    private void AddType(TypeDefinitionHandle handle)
    {
        TypeDefinition type = _metadata.GetTypeDefinition(handle);
        if (FileOf(handle) is not { } file)
        {
            return;
        }

        Add(file, type.BaseType);
        AddAttributes(file, type.GetCustomAttributes());
        foreach (InterfaceImplementationHandle each in type.GetInterfaceImplementations())
        {
            Add(file, _metadata.GetInterfaceImplementation(each).Interface);
        }

        foreach (
            GenericParameterConstraintHandle each in type.GetGenericParameters()
                .SelectMany(parameter => _metadata.GetGenericParameter(parameter).GetConstraints())
        )
        {
            Add(file, _metadata.GetGenericParameterConstraint(each).Type);
        }

        foreach (FieldDefinition field in type.GetFields().Select(_metadata.GetFieldDefinition))
        {
            Add(file, field.DecodeSignature(_signatures, null));
            AddAttributes(file, field.GetCustomAttributes());
        }

        foreach (MethodDefinitionHandle method in type.GetMethods())
        {
            AddMethod(FileOf(method) ?? file, _metadata.GetMethodDefinition(method));
        }
    }

    private void AddMethod(string file, MethodDefinition method)
    {
        Add(file, method.DecodeSignature(_signatures, null));
        AddAttributes(file, method.GetCustomAttributes());
        if (method.RelativeVirtualAddress == 0)
        {
            return;
        }

        MethodBodyBlock body = _assembly.GetMethodBody(method.RelativeVirtualAddress);
        if (!body.LocalSignature.IsNil)
        {
            StandaloneSignature locals = _metadata.GetStandaloneSignature(body.LocalSignature);
            Add(file, [.. locals.DecodeLocalSignature(_signatures, null).SelectMany(static each => each)]);
        }

        BlobReader code = body.GetILReader();
        while (code.RemainingBytes > 0)
        {
            int value = code.ReadByte();
            OperandType operand = Operands[value == 0xFE ? 0xFE00 | code.ReadByte() : value];
            if (
                operand
                is OperandType.InlineField
                    or OperandType.InlineMethod
                    or OperandType.InlineTok
                    or OperandType.InlineType
            )
            {
                Add(file, MetadataTokens.EntityHandle(code.ReadInt32()));
            }
            else
            {
                int size = operand == OperandType.InlineSwitch ? 4 * code.ReadInt32() : SizeOf(operand);
                code.Offset += size;
            }
        }
    }

    private static int SizeOf(OperandType operand) =>
        operand switch
        {
            OperandType.InlineNone => 0,
            OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
            OperandType.InlineVar => 2,
            OperandType.InlineI8 or OperandType.InlineR => 8,
            _ => 4,
        };

    private void AddAttributes(string file, CustomAttributeHandleCollection attributes)
    {
        foreach (CustomAttributeHandle attribute in attributes)
        {
            Add(file, _metadata.GetCustomAttribute(attribute).Constructor);
        }
    }

    private void Add(string file, MethodSignature<Types> signature) =>
        Add(file, [.. signature.ReturnType, .. signature.ParameterTypes.SelectMany(static each => each)]);

    private void Add(string file, EntityHandle used)
    {
        switch (used.Kind)
        {
            case HandleKind.TypeDefinition when !used.IsNil:
                Add(file, [(TypeDefinitionHandle)used]);
                break;
            case HandleKind.TypeSpecification:
                TypeSpecification type = _metadata.GetTypeSpecification((TypeSpecificationHandle)used);
                Add(file, type.DecodeSignature(_signatures, null));
                break;
            case HandleKind.FieldDefinition:
                Add(file, [_metadata.GetFieldDefinition((FieldDefinitionHandle)used).GetDeclaringType()]);
                break;
            case HandleKind.MethodDefinition:
                Add(file, [_metadata.GetMethodDefinition((MethodDefinitionHandle)used).GetDeclaringType()]);
                break;
            case HandleKind.MemberReference:
                Add(file, _metadata.GetMemberReference((MemberReferenceHandle)used).Parent);
                break;
            case HandleKind.MethodSpecification:
                MethodSpecification method = _metadata.GetMethodSpecification((MethodSpecificationHandle)used);
                Add(file, method.Method);
                Add(file, [.. method.DecodeSignature(_signatures, null).SelectMany(static each => each)]);
                break;
            default: // a type of another assembly
                break;
        }
    }

    private void Add(string file, Types used)
    {
        foreach (TypeDefinitionHandle type in used)
        {
            if (FileOf(type) is { } target && target != file)
            {
                _found.Add(new(file, target, _metadata.GetString(_metadata.GetTypeDefinition(type).Name)));
            }
        }
    }

    // Returns null for compiler-generated types.
    private string? FileOf(TypeDefinitionHandle handle)
    {
        if (_files.TryGetValue(handle, out string? known))
        {
            return known;
        }

        TypeDefinition type = _metadata.GetTypeDefinition(handle);
        string? file = type.GetMethods().Select(FileOf).FirstOrDefault(static each => each is not null)
            ?? _symbols
                .GetCustomDebugInformation(handle)
                .Select(_symbols.GetCustomDebugInformation)
                .Where(each => _symbols.GetGuid(each.Kind) == DocumentsOfType)
                .Select(each => _symbols.GetBlobReader(each.Value).ReadCompressedInteger())
                .Select(each => FileOf(MetadataTokens.DocumentHandle(each)))
                .FirstOrDefault()
            ?? (type.GetDeclaringType() is { IsNil: false } outer ? FileOf(outer) : null);
        return _files[handle] = file;
    }

    private string? FileOf(MethodDefinitionHandle method)
    {
        MethodDebugInformation information = _symbols.GetMethodDebugInformation(method);
        return information.Document.IsNil
            ? information.GetSequencePoints().Select(each => FileOf(each.Document)).FirstOrDefault()
            : FileOf(information.Document);
    }

    // Returns the path from the project's name on, or null for generated files.
    private string? FileOf(DocumentHandle document)
    {
        string path = _symbols.GetString(_symbols.GetDocument(document).Name).Replace('\\', '/');
        int at = path.LastIndexOf("/src/", StringComparison.Ordinal);
        return at < 0 || path.Contains("/obj/", StringComparison.Ordinal) ? null : path[(at + 1)..].Split('/', 3)[2];
    }

    /// <summary>Collects the assembly's own types that a signature references.</summary>
    private sealed class TypesOfSignature : ISignatureTypeProvider<Types, object?>
    {
        public Types GetArrayType(Types elementType, ArrayShape shape) => elementType;

        public Types GetByReferenceType(Types elementType) => elementType;

        public Types GetFunctionPointerType(MethodSignature<Types> signature) =>
            [.. signature.ReturnType, .. signature.ParameterTypes.SelectMany(static each => each)];

        public Types GetGenericInstantiation(Types genericType, ImmutableArray<Types> typeArguments) =>
            [.. genericType, .. typeArguments.SelectMany(static each => each)];

        public Types GetGenericMethodParameter(object? genericContext, int index) => [];

        public Types GetGenericTypeParameter(object? genericContext, int index) => [];

        public Types GetModifiedType(Types modifier, Types unmodifiedType, bool isRequired) => unmodifiedType;

        public Types GetPinnedType(Types elementType) => elementType;

        public Types GetPointerType(Types elementType) => elementType;

        public Types GetPrimitiveType(PrimitiveTypeCode typeCode) => [];

        public Types GetSZArrayType(Types elementType) => elementType;

        public Types GetTypeFromDefinition(MetadataReader reader, TypeDefinitionHandle handle, byte rawTypeKind) =>
            [handle];

        public Types GetTypeFromReference(MetadataReader reader, TypeReferenceHandle handle, byte rawTypeKind) => [];

        public Types GetTypeFromSpecification(
            MetadataReader reader,
            object? genericContext,
            TypeSpecificationHandle handle,
            byte rawTypeKind
        ) => reader.GetTypeSpecification(handle).DecodeSignature(this, genericContext);
    }
}

/// <summary>A file's use of a type that another file declares. Paths start with the project name.</summary>
internal sealed record FileArrow(string From, string To, string Type);
