using Graft.Network;

namespace Graft.Cli.Tests;

/// <summary>A guard that rejects the methods that a test chooses.</summary>
internal sealed class ScriptedGuard : INodeGuard
{
    public Credential? Credential => null;

    internal Func<ushort, RejectedException?> Reject { get; set; } = static _ => null;

    public bool Asks(Login login) => false;

    public Verifier? Find(Login login, string remote) => null;

    public void Tell(Login login, string remote, bool isProved) { }

    public HelloRefusal? Judge(Hello hello) => null;

    public void Admit(Hello caller, ushort method)
    {
        if (Reject(method) is { } rejection)
        {
            throw rejection;
        }
    }

    public ReadOnlyMemory<byte> AdmitWrite(Hello caller, WriteForm form, ReadOnlyMemory<byte> command) => command;

    public ReadOnlyMemory<byte> AdmitQuery(Hello caller, ReadOnlyMemory<byte> query) =>
        Reject(CallMethod.Read) is { } rejection ? throw rejection : query;

    public ReadOnlyMemory<byte> Release(Hello caller, ReadOnlyMemory<byte> answer) => answer;
}
