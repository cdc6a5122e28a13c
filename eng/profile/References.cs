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

    /// <summary>
    /// Returns whether the type is <c>__Canon</c>, which represents any reference type in shared generic code.
    /// </summary>
    internal bool IsCanon(TypeReferenceHandle type) =>
        type == Type(Assembly("System.Private.Canon"), "System", "__Canon");

    /// <summary>Records the metadata token for the signature of a type without type arguments.</summary>
    internal void Remember(byte[] type, TypeReferenceHandle reference) =>
        _tokens[Convert.ToHexString(type)] = reference;

    /// <summary>Returns the metadata token that IL instructions use for a type signature.</summary>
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

    private TypeReferenceHandle Type(EntityHandle scope, string namespaceName, string name)
    {
        if (!_types.TryGetValue((scope, namespaceName, name), out TypeReferenceHandle handle))
        {
            handle = Metadata.AddTypeReference(
                scope,
                namespaceName.Length == 0 ? default : Metadata.GetOrAddString(namespaceName),
                Metadata.GetOrAddString(name)
            );
            _types.Add((scope, namespaceName, name), handle);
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
