using Graft.Network;

namespace Graft.Cli;

/// <summary>Suggests the flag that a user has probably forgotten if a command can't connect or log in.</summary>
internal static class SettingsAdvice
{
    internal static Failure AddTo(Failure failure, Invocation run, IOException[] connectErrors)
    {
        bool isLoginRejected =
            failure.Code == FailureCode.Auth
            && Array.Exists(connectErrors, static error =>
                error is HelloRefusedException { Refusal.Code: RefusalCode.Unauthorized }
            );
        if (isLoginRejected && run.Credential is { } credential)
        {
            return credential.Kind != LoginKind.Secret && run.Database is null
                ? With("for an account of a named database, add --database NAME")
                : failure;
        }

        // A node reads the working directory's configuration file, so users expect commands to read it too.
        return (isLoginRejected || failure.Code == FailureCode.Unreachable) && run.IgnoresWorkingConfig
            ? With($"to use the settings in this directory, add --config {ConfigFiles.WorkingDirectoryFile}")
            : failure;

        Failure With(string fact) => failure with { Facts = failure.Facts.Add(fact) };
    }
}
