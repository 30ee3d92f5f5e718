create user "serf-handler"; -- runs the health checks
create user replicator replication;
create user shop;
create database shop owner shop;
\connect shop
set role shop;
create table orders (item text);
