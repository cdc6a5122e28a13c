namespace Graft.Cli;

/// <summary>The command group headings in the help, in display order.</summary>
internal static class VerbGroup
{
    internal const string Start = "Getting started";
    internal const string Membership = "Cluster membership commands";
    internal const string Machine = "SQL commands";
    internal const string Administration = "Cluster administration commands";
    internal const string Safety = "Data safety and diagnosis commands";
    internal const string Additional = "Additional commands";

    internal static readonly string[] All = [Start, Membership, Machine, Administration, Safety, Additional];
}
