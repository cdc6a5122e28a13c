using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;

namespace Graft.Profile;

/// <summary>References to types and assemblies in the profile.</summary>
internal sealed class References
{
    private readonly Dictionary<string, AssemblyReferenceHandle> _assemblies = [];
    private readonly Dictionary<(EntityHandle Scope, string Space, string Name), TypeReferenceHandle> _types = [];
    private readonly Dictionary<string, EntityHandle> _tokens = [];

    internal MetadataBuilder Metadata { get; } = new();

    internal static string Name(MetadataReader module) => module.GetString(module.GetAssemblyDefinition().Name);

    internal static bool IsValueType(MetadataReader module, TypeDefinitionHandle type)
    {
        EntityHandle parent = module.GetTypeDefinition(type).BaseType;
        StringHandle name = parent switch
        {
            { IsNil: true } => default,
            { Kind: HandleKind.TypeReference } => module.GetTypeReference((TypeReferenceHandle)parent).Name,
            { Kind: HandleKind.TypeDefinition } => module.GetTypeDefinition((TypeDefinitionHandle)parent).Name,
            _ => default,
        };
        return module.GetString(name) == "Enum"
            || (
                module.GetString(name) == "ValueType" && module.GetString(module.GetTypeDefinition(type).Name) != "Enum"
            );
    }

    /// <summary>Whether it's the runtime's name for any class, for which code is shared.</summary>
    internal bool IsAnyClass(TypeReferenceHandle type) =>
        type == Type(Assembly("System.Private.Canon"), "System", "__Canon");

    /// <summary>Keeps what an instruction takes for a type without arguments.</summary>
    internal void Remember(byte[] type, TypeReferenceHandle reference) =>
        _tokens[Convert.ToHexString(type)] = reference;

    /// <summary>What an instruction takes for a type.</summary>
    internal EntityHandle Token(byte[] type)
    {
        string key = Convert.ToHexString(type);
        if (!_tokens.TryGetValue(key, out EntityHandle handle))
        {
            _tokens.Add(key, handle = Metadata.AddTypeSpecification(Metadata.GetOrAddBlob(type)));
        }

        return handle;
    }

    internal TypeReferenceHandle Type(MetadataReader module, TypeDefinitionHandle handle)
    {
        TypeDefinition type = module.GetTypeDefinition(handle);
        string name = module.GetString(type.Name);
        EntityHandle scope = type.GetDeclaringType() is { IsNil: false } outer
            ? Type(module, outer)
            : Assembly(name == "__Canon" ? "System.Private.Canon" : Name(module));
        return Type(scope, module.GetString(type.Namespace), name);
    }

    internal TypeReferenceHandle Type(MetadataReader module, TypeReferenceHandle handle)
    {
        TypeReference type = module.GetTypeReference(handle);
        EntityHandle outer = type.ResolutionScope;
        EntityHandle scope =
            outer.Kind == HandleKind.TypeReference
                ? Type(module, (TypeReferenceHandle)outer)
                : Assembly(module.GetString(module.GetAssemblyReference((AssemblyReferenceHandle)outer).Name));
        return Type(scope, module.GetString(type.Namespace), module.GetString(type.Name));
    }

    private TypeReferenceHandle Type(EntityHandle scope, string space, string name)
    {
        if (!_types.TryGetValue((scope, space, name), out TypeReferenceHandle handle))
        {
            handle = Metadata.AddTypeReference(
                scope,
                space.Length == 0 ? default : Metadata.GetOrAddString(space),
                Metadata.GetOrAddString(name)
            );
            _types.Add((scope, space, name), handle);
        }

        return handle;
    }

    private AssemblyReferenceHandle Assembly(string name)
    {
        if (!_assemblies.TryGetValue(name, out AssemblyReferenceHandle handle))
        {
            handle = Metadata.AddAssemblyReference(
                Metadata.GetOrAddString(name),
                new Version(0, 0),
                default,
                default,
                default,
                default
            );
            _assemblies.Add(name, handle);
        }

        return handle;
    }
}
